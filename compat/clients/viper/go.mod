module example/client

go 1.27

require (
	github.com/spf13/viper v1.21.0
	github.com/spf13/viper/remote v1.21.0
)
