// Clients of etcd's Go library that hold locks and a watch. They know all endpoints, and send keep-alives.
//
//	holder IDENTITY PREFIX WATCHED CLIENTS ENDPOINTS
//
// Each line of stdin has new endpoints. With $PASSWORD, the clients log in as the user "holder", without a certificate.
// They print `NUMBER ready`, `NUMBER saw KEY`, and `NUMBER lost WHAT REASON`.

package main

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/transport"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

// The manual asks for ten seconds. The keep-alives need longer than that to notice a silent node.
var ttls = map[string]int{"short": 10, "long": 30}

func main() {
	identity, prefix, watched, endpoints := os.Args[1], os.Args[2], os.Args[3], os.Args[5]
	var clients []*clientv3.Client
	for number := range must(strconv.Atoi(os.Args[4])) {
		client := connect(identity, endpoints)
		clients = append(clients, client)
		// The library takes its endpoints in turn, so these calls spread the streams over the nodes.
		for range number {
			must(client.Get(context.Background(), "nothing"))
		}
		for what, ttl := range ttls {
			hold(client, number, what, ttl, prefix)
		}
		responses := client.Watch(context.Background(), watched, clientv3.WithPrefix(), clientv3.WithCreatedNotify())
		if created := <-responses; !created.Created {
			log.Fatal("no watch: ", created.Err())
		}
		fmt.Println(number, "ready")
		go watch(number, responses)
	}
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		for _, client := range clients {
			client.SetEndpoints(strings.Split(lines.Text(), ",")...)
		}
	}
}

func connect(identity, endpoints string) *clientv3.Client {
	config := clientv3.Config{
		Endpoints: strings.Split(endpoints, ","),
		// The library also ends a session whose first renewal takes longer than this.
		DialTimeout:          30 * time.Second,
		DialKeepAliveTime:    10 * time.Second,
		DialKeepAliveTimeout: 3 * time.Second,
	}
	files := transport.TLSInfo{TrustedCAFile: identity + "/ca.pem"}
	if password := os.Getenv("PASSWORD"); password != "" {
		config.Username, config.Password = "holder", password
	} else {
		files.CertFile, files.KeyFile = identity+"/cert.pem", identity+"/key.pem"
	}
	config.TLS = must(files.ClientConfig())
	config.TLS.Time = calendarTime
	return must(clientv3.New(config))
}

// libfaketime cannot reach a static binary, so this reads its file.
func calendarTime() time.Time {
	days := strings.Trim(string(must(os.ReadFile("calendar"))), "+d\n")
	return time.Now().AddDate(0, 0, must(strconv.Atoi(days)))
}

func hold(client *clientv3.Client, number int, what string, ttl int, prefix string) {
	session := must(concurrency.NewSession(client, concurrency.WithTTL(ttl)))
	must(0, concurrency.NewMutex(session, fmt.Sprint(prefix, number, "/", what)).Lock(context.Background()))
	go func() {
		<-session.Done()
		fmt.Println(number, "lost", what, "its session has ended at", time.Now().Format(time.TimeOnly))
	}()
}

func watch(number int, responses clientv3.WatchChan) {
	var err error
	for response := range responses {
		err = response.Err()
		for _, event := range response.Events {
			if event.Type == clientv3.EventTypePut {
				fmt.Println(number, "saw", string(event.Kv.Key))
			}
		}
	}
	fmt.Println(number, "lost watch", err)
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
