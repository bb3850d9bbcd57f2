module adapter

go 1.27

require holdfast v0.0.0

require github.com/gorilla/websocket v1.5.3 // indirect

replace holdfast => ../../../../clients/go
