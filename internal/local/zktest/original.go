package zktest

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// ClassPath has Debian's ZooKeeper, Curator and what they need.
var ClassPath = "/usr/share/java/" + strings.Join([]string{
	"zookeeper", "zookeeper-jute", "slf4j-api", "slf4j-nop", "metrics-core", "snappy-java", "commons-io", "netty-all", "netty-codec", "netty-resolver",
	"curator-client", "curator-framework", "curator-recipes", "guava",
}, ".jar:/usr/share/java/") + ".jar"

// ServerLine returns the line of zoo.cfg for a member with two addresses on one host.
func ServerLine(id int, peer, election string) string {
	_, port, _ := net.SplitHostPort(election)
	return fmt.Sprintf("server.%d=%s:%s\n", id, peer, port)
}

// WriteSettings prepares a directory in which the real ZooKeeper can run.
func WriteSettings(dir string, id int, client, serverLines string) error {
	host, port, _ := net.SplitHostPort(client)
	settings := fmt.Sprintf("tickTime=2000\ninitLimit=10\nsyncLimit=5\ndataDir=./data\nclientPortAddress=%s\nclientPort=%s\n"+
		"admin.enableServer=false\nmaxClientCnxns=0\n4lw.commands.whitelist=*\n%s", host, port, serverLines)
	return errors.Join(os.WriteFile(filepath.Join(dir, "zoo.cfg"), []byte(settings), 0o600),
		os.Mkdir(filepath.Join(dir, "data"), 0o700),
		os.WriteFile(filepath.Join(dir, "data", "myid"), fmt.Append(nil, id), 0o600))
}

// Srvr returns as much of the answer to srvr as arrives in time.
func Srvr(address string, limit time.Duration) string {
	c, err := net.Dial("tcp", address)
	if err != nil {
		return ""
	}
	defer c.Close()
	_ = c.SetDeadline(time.Now().Add(limit)) // after these errors the answer is missing
	_, _ = io.WriteString(c, "srvr")
	answer, _ := io.ReadAll(c)
	return string(answer)
}
