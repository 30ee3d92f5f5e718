package main

import (
	"fmt"
	"time"

	"github.com/spf13/viper"
	_ "github.com/spf13/viper/remote"
)

func must(err error) {
	if err != nil {
		panic(err)
	}
}

func main() {
	must(viper.AddRemoteProvider("consul", "127.0.0.1:8500", "config/web/greeting"))
	viper.SetConfigType("dotenv")
	must(viper.ReadRemoteConfig())
	must(viper.GetViper().WatchRemoteConfigOnChannel())
	for range time.Tick(300 * time.Millisecond) {
		fmt.Println("greeting=" + viper.GetString("greeting"))
	}
}
