api_addr      = "http://127.0.0.1:18080"
disable_mlock = true

storage "inmem_ha" {}

listener "tcp" {
  address     = "127.0.0.1:18080"
  tls_disable = true
}

service_registration "consul" {
  address = "127.0.0.1:8500"
  service = "web"
}
