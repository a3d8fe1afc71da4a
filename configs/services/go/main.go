// A service that answers users who have a role at hellojohn.
package main

import (
	"fmt"
	"log"
	"net"
	"net/http"
	"os"
	"time"
)

func routes(verifier *Verifier) http.Handler {
	mux := http.NewServeMux()
	mux.Handle("/hello", verifier.RequireRole("reader", func(w http.ResponseWriter, _ *http.Request, claims Claims) {
		fmt.Fprintln(w, "Hello", claims.Subject)
	}))
	return mux
}

// setting reads an environment variable. One without a fallback is required.
func setting(name, fallback string) string {
	if value := os.Getenv(name); value != "" {
		return value
	}
	if fallback == "" {
		log.Fatalf("%s is not set; see README.md", name)
	}
	return fallback
}

func main() {
	verifier := &Verifier{Issuer: setting("ISSUER", ""), Audience: setting("AUDIENCE", ""), Tenant: setting("TENANT", "")}
	var err error
	if verifier.Keys, err = DiscoverKeys(verifier.Issuer, 5*time.Second); err != nil {
		log.Fatalf("cannot read the discovery document of ISSUER: %v", err)
	}
	address := net.JoinHostPort(setting("LISTEN_HOST", "127.0.0.1"), setting("PORT", "3000"))
	server := &http.Server{Addr: address, Handler: routes(verifier), ReadTimeout: 10 * time.Second}
	log.Printf("listening on http://%s", address)
	log.Fatal(server.ListenAndServe())
}
