// Package consul keeps the client and the dependencies of its tests in go.mod.
package consul

import _ "github.com/hashicorp/consul/api" // The package whose tests are run.
