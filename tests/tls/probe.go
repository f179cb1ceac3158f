// Reads lines of `PORT DIRECTORY`, requests /version with that identity, and prints `ok` or the error.
package main

import (
	"bufio"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"strings"
)

func main() {
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		port, identity, _ := strings.Cut(lines.Text(), " ")
		if status, err := request(port, identity); strings.Contains(status, " 200 ") {
			fmt.Println("ok")
		} else {
			fmt.Printf("%q %v\n", status, err)
		}
	}
}

func request(port, identity string) (string, error) {
	own, err := tls.LoadX509KeyPair(identity+"/cert.pem", identity+"/key.pem")
	if err != nil {
		return "", err
	}
	authorities, err := os.ReadFile(identity + "/ca.pem")
	if err != nil {
		return "", err
	}
	config := tls.Config{RootCAs: x509.NewCertPool(), Certificates: []tls.Certificate{own}}
	config.RootCAs.AppendCertsFromPEM(authorities)
	connection, err := tls.Dial("tcp", "localhost:"+port, &config)
	if err != nil {
		return "", err
	}
	defer connection.Close()
	fmt.Fprint(connection, "GET /version HTTP/1.0\r\n\r\n")
	return bufio.NewReader(connection).ReadString('\n')
}
