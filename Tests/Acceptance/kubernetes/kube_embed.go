// Replaces etcd's package server/v3/embed for try-kubernetes-storage: each server is a new cluster of rast.
package embed

import (
	"bufio"
	"net"
	"net/url"
	"os"
	"strings"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/transport"
	"go.uber.org/zap"
)

// Config has the fields that Kubernetes' tests set. Only ClientTLSInfo has an effect.
type Config struct {
	ClientTLSInfo                           transport.TLSInfo
	Name, Dir, InitialCluster               string
	UnsafeNoFsync                           bool
	QuotaBackendBytes                       int64
	ListenPeerUrls, AdvertisePeerUrls       []url.URL
	ListenClientUrls, AdvertiseClientUrls   []url.URL
	ZapLoggerBuilder                        *zap.Logger
	ExperimentalWatchProgressNotifyInterval time.Duration
	WatchProgressNotifyInterval             time.Duration
}

func NewConfig() *Config {
	folder := os.Getenv("TRIAL_CERTIFICATES")
	return &Config{ClientTLSInfo: transport.TLSInfo{
		TrustedCAFile: folder + "/ca.pem",
		CertFile:      folder + "/kube-apiserver.pem",
		KeyFile:       folder + "/kube-apiserver-key.pem",
	}}
}

func (*Config) InitialClusterFromName(string) string { return "" }

func NewZapLoggerBuilder(logger *zap.Logger) *zap.Logger { return logger }

// Etcd is a cluster that runs until its connection to the launcher closes.
type Etcd struct {
	Server   *Server
	launcher net.Conn
	errors   chan error
}

type Server struct{ url string }

// StartEtcd returns once the launcher has sent the URL of a ready node.
func StartEtcd(*Config) (*Etcd, error) {
	launcher, err := net.Dial("unix", os.Getenv("TRIAL_LAUNCHER"))
	if err != nil {
		return nil, err
	}
	line, err := bufio.NewReader(launcher).ReadString('\n')
	if err != nil {
		return nil, err
	}
	return &Etcd{&Server{strings.TrimSpace(line)}, launcher, make(chan error)}, nil
}

func (e *Etcd) Err() <-chan error { return e.errors }

func (e *Etcd) Close() {
	e.launcher.Close()
	close(e.errors)
}

func (*Server) ReadyNotify() <-chan struct{} {
	ready := make(chan struct{})
	close(ready)
	return ready
}

func (*Server) Stop()                  {}
func (s *Server) Cluster() *Server     { return s }
func (s *Server) ClientURLs() []string { return []string{s.url} }
