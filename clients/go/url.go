package graft

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
	"math"
	"net/url"
	"os"
	"regexp"
	"strconv"
	"strings"
	"time"
)

const urlFormat = "graft://[USER:PASSWORD@]HOST[:PORT][,HOST[:PORT]...][/DATABASE][?OPTION=VALUE&...]"

const optionNames = "host user password token tls ca cert key failover_timeout query_timeout consistency " +
	"foreign_keys _busy_timeout _txlock _loc"

var (
	urlPattern      = regexp.MustCompile(`(?s)^graft://(?:([^:/?]*)(?::([^/?]*))?@)?([^/?@]*)(/[^?]*)?(?:\?(.*))?$`)
	hostPattern     = regexp.MustCompile(`^(\[[0-9A-Fa-f:.]+\]|[\w.-]+)(?::(\d{1,5}))?$`)
	databasePattern = regexp.MustCompile(`^/[\w.-]+$`)
	tokenPattern    = regexp.MustCompile(`^[!-~]+$`)

	// Other names that go-sqlite3 has for the options.
	optionAliases = map[string]string{
		"_foreign_keys": "foreign_keys", "_fk": "foreign_keys", "_timeout": "_busy_timeout",
	}
	booleans = map[string]bool{
		"on": true, "true": true, "yes": true, "1": true, "off": false, "false": false, "no": false, "0": false,
	}
)

type config struct {
	hosts                     []string
	database, authorization   string
	tls                       *tls.Config
	flags                     byte
	failoverTimeout           time.Duration
	lockTimeout, queryTimeout uint32 // in milliseconds
	begin                     string // empty for a deferred transaction
	location                  *time.Location
}

// Messages never quote the URL or a host, because a mistyped URL can have its password in any part.
func parseURL(text string) (*config, error) {
	malformed := errors.New("expected a URL of the form " + urlFormat + ", with special characters percent-encoded")
	match := urlPattern.FindStringSubmatch(text)
	if match == nil {
		return nil, malformed
	}
	user, userErr := url.PathUnescape(match[1])
	password, passwordErr := url.PathUnescape(match[2])
	query, queryErr := url.ParseQuery(match[5])
	if userErr != nil || passwordErr != nil || queryErr != nil {
		return nil, malformed
	}
	// An empty variable in "graft://host/" + tenant must not select the default database.
	if match[4] != "" && !databasePattern.MatchString(match[4]) {
		return nil, errors.New("the database name must consist of letters, digits, '_', '-' and '.'; " +
			"omit '/' for the default database")
	}

	o := options{values: map[string]string{"user": user, "password": password}}
	for name, values := range query {
		if standard, ok := optionAliases[name]; ok {
			name = standard
		}
		if name == "database" || name == "db" || name == "dbname" {
			return nil, errors.New("the database's name belongs in the path, as in graft://HOST/NAME, " +
				"not in the option " + name)
		}
		o.values[name] = values[len(values)-1]
		if o.values[name] == "" || strings.Contains(name, " ") || !strings.Contains(" "+optionNames+" ", " "+name+" ") {
			return nil, errors.New("an option is empty or unknown; the options are " +
				strings.ReplaceAll(optionNames, " ", ", "))
		}
	}
	c := &config{
		hosts:           o.hosts(strings.TrimPrefix(strings.Join(append(match[3:4:4], query["host"]...), ","), ",")),
		database:        strings.TrimPrefix(match[4], "/"),
		authorization:   o.authorization(),
		tls:             o.tls(),
		failoverTimeout: time.Duration(o.number("failover_timeout", 30, 0, 1e9) * float64(time.Second)),
		// The protocol's 0 selects the node's default.
		lockTimeout:  uint32(math.Max(1, o.number("_busy_timeout", 5000, 0, math.MaxInt32))),
		queryTimeout: uint32(o.number("query_timeout", 0, 0.001, 600) * 1000),
		location:     o.location(),
	}
	if o.choice("consistency", "linearizable", "lease") == "lease" {
		c.flags |= flagLease
	}
	if !o.boolean("foreign_keys", false) {
		c.flags |= flagForeignKeysOff
	}
	if mode := o.choice("_txlock", "deferred", "immediate", "exclusive", "concurrent"); mode != "deferred" {
		c.begin = "BEGIN " + strings.ToUpper(mode)
	}
	return c, o.err
}

// options converts the options of a URL, and keeps the first error.
type options struct {
	values map[string]string
	err    error
}

func (o *options) require(condition bool, format string, arguments ...any) bool {
	if !condition && o.err == nil {
		o.err = fmt.Errorf(format, arguments...)
	}
	return condition
}

func (o *options) number(name string, initial, min, max float64) float64 {
	if o.values[name] == "" {
		return initial
	}
	value, err := strconv.ParseFloat(o.values[name], 64)
	o.require(err == nil && value >= min && value <= max, "%s must be a number from %g to %.0f", name, min, max)
	return value
}

func (o *options) boolean(name string, initial bool) bool {
	if o.values[name] == "" {
		return initial
	}
	value, ok := booleans[strings.ToLower(o.values[name])]
	o.require(ok, "%s must be true or false", name)
	return value
}

// The first choice is the default.
func (o *options) choice(name string, choices ...string) string {
	for _, choice := range choices {
		if o.values[name] == "" || strings.EqualFold(o.values[name], choice) {
			return choice
		}
	}
	o.require(false, "%s must be one of %s", name, strings.Join(choices, ", "))
	return ""
}

// As in the Python driver, a host without a port uses that of the next host.
func (o *options) hosts(list string) []string {
	hosts, port := strings.Split(list, ","), 8080
	for i := len(hosts) - 1; i >= 0; i-- {
		match := hostPattern.FindStringSubmatch(hosts[i])
		if match != nil && match[2] != "" {
			port, _ = strconv.Atoi(match[2])
		}
		isValid := match != nil && port > 0 && port < 65536
		if o.require(isValid, "hosts must have the form HOST[:PORT], separated by commas") {
			hosts[i] = match[1] + ":" + strconv.Itoa(port)
		}
	}
	return hosts
}

func (o *options) authorization() string {
	user, password, token := o.values["user"], o.values["password"], o.values["token"]
	if user != "" {
		o.require(token == "", "pass either a user and a password, or a token, but not both")
		return "Basic " + base64.StdEncoding.EncodeToString([]byte(user+":"+password))
	}
	if token == "" {
		token = password
	}
	if token == "" {
		return ""
	}
	token = strings.TrimSpace(token)
	o.require(tokenPattern.MatchString(token), "the token contains invalid characters")
	return "Bearer " + token
}

func (o *options) tls() *tls.Config {
	ca, cert, key := o.values["ca"], o.values["cert"], o.values["key"]
	if hasFiles := ca+cert+key != ""; !o.boolean("tls", hasFiles) {
		o.require(!hasFiles, "tls can't be false with ca, cert or key")
		return nil
	}
	result := &tls.Config{MinVersion: tls.VersionTLS12}
	if ca != "" {
		pem, err := os.ReadFile(ca)
		o.require(err == nil, "can't load ca: %v", err)
		result.RootCAs = x509.NewCertPool()
		o.require(result.RootCAs.AppendCertsFromPEM(pem), "%s contains no PEM certificate", ca)
	}
	if cert+key != "" && o.require(cert != "", "key requires cert") {
		if key == "" {
			key = cert
		}
		pair, err := tls.LoadX509KeyPair(cert, key)
		o.require(err == nil, "can't load cert or key: %v", err)
		result.Certificates = []tls.Certificate{pair}
	}
	return result
}

func (o *options) location() *time.Location {
	name := o.values["_loc"]
	if name == "" {
		return nil
	}
	if strings.EqualFold(name, "auto") {
		return time.Local
	}
	location, err := time.LoadLocation(name)
	o.require(err == nil, "_loc must be auto or the name of a time zone, such as Europe/Berlin")
	return location
}
