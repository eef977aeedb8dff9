// Package embedded runs an etcd server inside a coordinator's process, for clusters without one.
package embedded

import (
	"errors"
	"path/filepath"

	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/fathom-train/fathom/coordinator"
	"github.com/fathom-train/fathom/coordinator/store"
	"github.com/fathom-train/fathom/deploy/certs"
	"github.com/fathom-train/fathom/proto/identity"
)

// Start starts the etcd server inside the coordinator's process, when
// one is wanted, and points the coordinator to it.
func Start(name, dir string, cfg *coordinator.Config) (*store.Embedded, error) {
	if dir == "" {
		return nil, nil
	}
	etcd, scheme := store.EmbeddedConfig{Name: name, DataDir: dir, Logger: cfg.Logger}, "http"
	cfg.EtcdCredentials = insecure.NewCredentials()
	if cfg.Identity != nil {
		// An authority of its own: nobody else may talk to this etcd.
		scheme = "https"
		var err error
		if etcd.CredentialsDir, cfg.EtcdCredentials, err = privateCredentials(filepath.Join(dir, "credentials"), name); err != nil {
			return nil, err
		}
	}
	// The system chooses the ports as etcd binds them, so no other process can take them first.
	etcd.ClientURL = scheme + "://127.0.0.1:0"
	etcd.PeerURL = etcd.ClientURL
	e, err := store.StartEmbedded(etcd)
	if err != nil {
		return nil, err
	}
	cfg.Etcd = []string{e.ClientURL()}
	cfg.OwnEtcd = e
	return e, nil
}

// privateCredentials makes certificates for an etcd server and its only client
// in dir. It returns the server's directory and the client's credentials.
func privateCredentials(dir, name string) (server string, client credentials.TransportCredentials, err error) {
	ca, err := certs.OpenOrCreate(dir, "embedded")
	if err != nil {
		return "", nil, err
	}
	server, own := filepath.Join(dir, "etcd"), filepath.Join(dir, "coordinator")
	err = errors.Join(
		ca.Issue(server, certs.Request{Role: identity.Etcd, Name: name, Hosts: []string{"127.0.0.1"}}),
		ca.Issue(own, certs.Request{Role: identity.Coordinator, Name: name}))
	if err != nil {
		return "", nil, err
	}
	client, err = identity.ExternalDialer(own)
	return server, client, err
}
