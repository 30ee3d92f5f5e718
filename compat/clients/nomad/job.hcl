job "web" {
  group "web" {
    network {
      port "http" {
        static = 18080
      }
    }

    service {
      name    = "web"
      address = "127.0.0.1"
      port    = "http"

      check {
        type     = "http"
        path     = "/"
        interval = "2s"
        timeout  = "2s"
      }
    }

    task "web" {
      driver = "raw_exec"

      config {
        command = "python3"
        args    = ["-m", "http.server", "18080"]
      }

      template {
        destination = "local/seen"
        change_mode = "noop"
        data        = <<-END
          instances {{ range service "backend" }}{{ .Address }}:{{ .Port }} {{ end }}
          {{ key "config/web/greeting" }}
        END
      }
    }
  }
}
