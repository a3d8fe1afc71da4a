// A login, a refresh and an API with go-oidc.
package main

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"log"
	"net/http"
	"os"
	"strings"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"
)

type application struct {
	provider *oidc.Provider
	config   oauth2.Config
}

// A handler returns the JSON document of its response.
type handler func(*http.Request) (map[string]any, error)

func (h handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	document, err := h(r)
	if err != nil {
		http.Error(w, err.Error(), http.StatusUnauthorized)
	} else if err := json.NewEncoder(w).Encode(document); err != nil {
		log.Print(err)
	}
}

func (a *application) logIn(w http.ResponseWriter, r *http.Request) {
	state := rand.Text()
	http.SetCookie(w, &http.Cookie{Name: "state", Value: state, HttpOnly: true})
	http.Redirect(w, r, a.config.AuthCodeURL(state), http.StatusFound)
}

func (a *application) finishLogin(r *http.Request) (map[string]any, error) {
	if state, err := r.Cookie("state"); err != nil || state.Value != r.FormValue("state") {
		return nil, errors.New("wrong state")
	}
	first, err := a.config.Exchange(r.Context(), r.FormValue("code"))
	if err != nil {
		return nil, err
	}
	if _, err := a.describeUser(r.Context(), first); err != nil {
		return nil, err
	}
	refreshed, err := a.config.TokenSource(r.Context(), &oauth2.Token{RefreshToken: first.RefreshToken}).Token()
	if err != nil {
		return nil, err
	}
	return a.describeUser(r.Context(), refreshed)
}

func (a *application) describeUser(ctx context.Context, tokens *oauth2.Token) (map[string]any, error) {
	raw, _ := tokens.Extra("id_token").(string)
	idToken, err := a.provider.Verifier(&oidc.Config{ClientID: a.config.ClientID}).Verify(ctx, raw)
	if err != nil {
		return nil, err
	}
	userinfo, err := a.provider.UserInfo(ctx, oauth2.StaticTokenSource(tokens))
	if err != nil {
		return nil, err
	}
	var claims map[string]any
	err = errors.Join(idToken.VerifyAccessToken(tokens.AccessToken), idToken.Claims(&claims))
	return map[string]any{"name": userinfo.Subject, "claims": claims, "access_token": tokens.AccessToken}, err
}

func (a *application) describeCaller(r *http.Request) (map[string]any, error) {
	raw := strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")
	// By default, Keycloak's access tokens do not have their client as an audience.
	token, err := a.provider.Verifier(&oidc.Config{SkipClientIDCheck: true}).Verify(r.Context(), raw)
	if err != nil {
		return nil, err
	}
	var claims map[string]any
	err = token.Claims(&claims)
	return map[string]any{"name": token.Subject, "claims": claims}, err
}

func main() {
	provider, err := oidc.NewProvider(context.Background(), os.Getenv("ISSUER"))
	if err != nil {
		log.Fatal(err)
	}
	address := os.Getenv("ADDRESS")
	a := application{provider, oauth2.Config{
		ClientID:     "go",
		ClientSecret: os.Getenv("CLIENT_SECRET"),
		Endpoint:     provider.Endpoint(),
		RedirectURL:  "http://" + address + "/callback",
		Scopes:       []string{oidc.ScopeOpenID},
	}}
	http.HandleFunc("/me", a.logIn)
	http.Handle("/callback", handler(a.finishLogin))
	http.Handle("/api", handler(a.describeCaller))
	log.Fatal(http.ListenAndServe(address, nil))
}
