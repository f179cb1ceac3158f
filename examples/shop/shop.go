// Takes a lock, adds each number on stdin to a key, and watches that key, while nodes fail.
//
// docs/develop/go.md says how to run it.

package main

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log"
	"net"
	"os"
	"strconv"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
)

var endpoints = []string{"https://127.0.0.1:23791", "https://127.0.0.1:23792", "https://127.0.0.1:23793"}

const stock = "shop/stock"

func main() {
	client := connect()
	go watch(client, read(client).Header.Revision)
	mutex := lock(client)
	fmt.Println("locked")
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		add(client, must(strconv.Atoi(lines.Text())), mutex)
	}
	retry(func(ctx context.Context) (any, error) { return nil, mutex.Unlock(ctx) })
}

func connect() *clientv3.Client {
	return must(clientv3.New(clientv3.Config{
		Endpoints:            endpoints,
		DialOptions:          []grpc.DialOption{grpc.WithTransportCredentials(identity{credentials.NewTLS(nil)})},
		DialKeepAliveTime:    10 * time.Second,
		DialKeepAliveTimeout: 5 * time.Second,
	}))
}

// identity reads the files for each connection, and ends that connection when they are renewed.
type identity struct {
	credentials.TransportCredentials
}

func (i identity) Clone() credentials.TransportCredentials { return i }

func (identity) ClientHandshake(ctx context.Context, host string, raw net.Conn) (net.Conn, credentials.AuthInfo, error) {
	used := must(os.ReadFile("app/cert.pem"))
	certificate, err := tls.X509KeyPair(used, must(os.ReadFile("app/key.pem")))
	if err != nil {
		return nil, nil, err // A renewal may be under way. The library tries again.
	}
	config := &tls.Config{RootCAs: x509.NewCertPool(), Certificates: []tls.Certificate{certificate}}
	config.RootCAs.AppendCertsFromPEM(must(os.ReadFile("app/ca.pem")))
	connection, info, err := credentials.NewTLS(config).ClientHandshake(ctx, host, raw)
	if err != nil {
		return nil, nil, err
	}
	open, stop := context.WithCancel(context.Background())
	go func() {
		for open.Err() == nil && bytes.Equal(used, must(os.ReadFile("app/cert.pem"))) {
			time.Sleep(time.Second)
		}
		connection.Close()
	}()
	return polled{connection, stop}, info, nil
}

// polled is a connection that stops the polling of the files when it is closed.
type polled struct {
	net.Conn
	stop func()
}

func (p polled) Close() error {
	p.stop()
	return p.Conn.Close()
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

// retry tries a request for 30 seconds. The request must be safe to repeat.
func retry[T any](request func(context.Context) (T, error)) T {
	deadline := time.Now().Add(30 * time.Second)
	for {
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		response, err := request(ctx)
		cancel()
		if err == nil || time.Now().After(deadline) {
			return must(response, err)
		}
		log.Print("retrying: ", err)
		time.Sleep(200 * time.Millisecond)
	}
}

func read(client *clientv3.Client) *clientv3.GetResponse {
	return retry(func(ctx context.Context) (*clientv3.GetResponse, error) { return client.Get(ctx, stock) })
}

// watch prints every change after this revision.
func watch(client *clientv3.Client, revision int64) {
	// A node without a leader ends the watch.
	ctx := clientv3.WithRequireLeader(context.Background())
	for {
		for response := range client.Watch(ctx, stock, clientv3.WithRev(revision+1)) {
			if response.CompactRevision != 0 {
				log.Fatal("the watch cannot resume: ", response.Err())
			}
			if err := response.Err(); err != nil {
				log.Print("resuming the watch: ", err)
			}
			for _, event := range response.Events {
				fmt.Println("watched:", string(event.Kv.Value))
				revision = event.Kv.ModRevision
			}
		}
		time.Sleep(200 * time.Millisecond)
	}
}

func lock(client *clientv3.Client) *concurrency.Mutex {
	lease := retry(func(ctx context.Context) (*clientv3.LeaseGrantResponse, error) { return client.Grant(ctx, 60) })
	// The session renews the lease.
	session := must(concurrency.NewSession(client, concurrency.WithLease(lease.ID)))
	go func() {
		<-session.Done()
		log.Fatal("lost the lock")
	}()
	mutex := concurrency.NewMutex(session, "shop/lock")
	// A node without a leader ends the wait, because it would not see the release.
	for mutex.Lock(clientv3.WithRequireLeader(context.Background())) != nil {
		time.Sleep(200 * time.Millisecond)
	}
	return mutex
}

func add(client *clientv3.Client, amount int, mutex *concurrency.Mutex) {
	value, revision := 0, int64(0)
	if found := read(client).Kvs; len(found) > 0 {
		value, revision = must(strconv.Atoi(string(found[0].Value))), found[0].ModRevision
	}
	response := retry(func(ctx context.Context) (*clientv3.TxnResponse, error) {
		return client.Txn(ctx).
			If(mutex.IsOwner(), clientv3.Compare(clientv3.ModRevision(stock), "=", revision)).
			Then(clientv3.OpPut(stock, strconv.Itoa(value+amount))).
			Else(clientv3.OpGet(mutex.Key())).
			Commit()
	})
	// If a condition fails although the lock is still held, an earlier attempt was applied.
	if !response.Succeeded && response.Responses[0].GetResponseRange().Count == 0 {
		log.Fatal("lost the lock")
	}
}
