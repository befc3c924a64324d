// Command ringfence is the stock binary: the command line with the stock classes.
package main

import (
	_ "github.com/ringfence/ringfence/actor/sqlite" // for the command sql
	"github.com/ringfence/ringfence/actor/stock"
	"github.com/ringfence/ringfence/cmd"
	_ "github.com/ringfence/ringfence/cmd/otel"    // for traces
	_ "github.com/ringfence/ringfence/cmd/workers" // for Workers projects
)

func main() { cmd.Main(stock.Classes()...) }
