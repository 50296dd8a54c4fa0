// Command function is a composition function that divides a network into subnets. It only needs the protocol's package of
// function-sdk-go, so it serves gRPC itself.
package main

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"flag"
	"log"
	"net"
	"os"
	"path/filepath"

	fnv1 "github.com/crossplane/function-sdk-go/proto/v1"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
)

func main() {
	address := flag.String("address", ":9443", "Where to listen.")
	plaintext := flag.Bool("insecure", false, "Serve without TLS, and accept any client.")
	flag.Parse()
	transport := insecure.NewCredentials()
	if !*plaintext {
		config, err := mutualTLS(os.Getenv("TLS_SERVER_CERTS_DIR"))
		if err != nil {
			log.Fatalf("set TLS_SERVER_CERTS_DIR, or --insecure: %v", err)
		}
		transport = credentials.NewTLS(config)
	}
	listener, err := net.Listen("tcp", *address)
	if err != nil {
		log.Fatal(err)
	}
	log.Fatal(newServer(transport).Serve(listener))
}

func newServer(transport credentials.TransportCredentials) *grpc.Server {
	server := grpc.NewServer(grpc.Creds(transport))
	fnv1.RegisterFunctionRunnerServiceServer(server, allocator{})
	return server
}

// mutualTLS reads the files that a function gets in its pod.
func mutualTLS(dir string) (*tls.Config, error) {
	pair, err := tls.LoadX509KeyPair(filepath.Join(dir, "tls.crt"), filepath.Join(dir, "tls.key"))
	if err != nil {
		return nil, err
	}
	authority, err := os.ReadFile(filepath.Join(dir, "ca.crt"))
	if err != nil {
		return nil, err
	}
	clients := x509.NewCertPool()
	if !clients.AppendCertsFromPEM(authority) {
		return nil, errors.New("ca.crt has no certificate")
	}
	return &tls.Config{MinVersion: tls.VersionTLS12, Certificates: []tls.Certificate{pair}, ClientCAs: clients, ClientAuth: tls.RequireAndVerifyClientCert}, nil
}
