package js

import (
	"cmp"
	"strings"
	"sync"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
	"github.com/ringfence/ringfence/actor/workers/js/internal/grant"
	"github.com/ringfence/ringfence/actor/workers/js/internal/intl"
)

// This file lists the host functions that loaded code may call. Any other throws.

// rule lets loaded code call a host function.
type rule struct {
	// check calls guestCall.run with arguments that are safe for the function, or else refuses.
	check func(*guestCall) (any, error)

	isOperation       bool // its first argument is the number of an operation, which is charged
	isSubRequest      bool // it counts for limits.subRequests
	outlivesInstance  bool // the operation goes on after its instance, and is sure to complete
	worksOutsideSteps bool
}

// guestRules cannot be a variable: see callFuncs.
func guestRules() map[string]rule {
	type check = func(*guestCall) (any, error)
	var (
		asIs       = (*guestCall).run
		anytime    = func(f check) rule { return rule{check: f, worksOutsideSteps: true} }
		inStep     = func(f check) rule { return rule{check: f} }
		operation  = func(f check) rule { return rule{check: f, isOperation: true} }
		subRequest = func(f check) rule {
			return rule{check: f, isOperation: true, isSubRequest: true}
		}
		delivery = func(r rule) rule {
			r.outlivesInstance = true
			return r
		}
	)
	return map[string]rule{
		"done":           anytime((*guestCall).done),
		"log":            anytime(asIs), // admitLine bounds the lines
		"uncaught":       anytime((*guestCall).withShortTexts),
		"notice":         anytime((*guestCall).withShortTexts),
		"mapStack":       anytime((*guestCall).withShortTexts),
		"now":            anytime(asIs),
		"listModules":    anytime(asIs),
		"listFlags":      anytime(asIs),
		"listClasses":    anytime(func(*guestCall) (any, error) { return []any{}, nil }),
		"nameVersion":    anytime(asIs),
		"preparesStacks": anytime(asIs),
		"readBundle":     anytime(asIs),
		"readLocale":     anytime((*guestCall).readLocale),

		"resume":        inStep(asIs),
		"setTimer":      inStep(asIs),
		"weakenTimer":   inStep(asIs),
		"clearTimer":    inStep(asIs),
		"beginWork":     inStep(asIs),
		"endWork":       inStep(asIs),
		"hasWaitUntil":  inStep(asIs),
		"linger":        inStep(asIs),
		"watchRequest":  inStep(asIs),
		"encodeMessage": inStep(asIs), // these two serve the props of ctx.exports
		"decodeMessage": inStep((*guestCall).decodeMessage),

		// Services, objects and stubs: see grants_calls.go.
		"addressService": anytime((*guestCall).addressService),
		"namesCall":      inStep(asIs),
		"call":           delivery(subRequest((*guestCall).callMethod)),
		"fetchObject":    delivery(subRequest((*guestCall).fetchObject)),
		"fetchService":   subRequest((*guestCall).fetchGranted),
		"openSending":    inStep((*guestCall).openSending),
		"closeSending":   inStep((*guestCall).closeSending),
		"receiveOwn":     inStep((*guestCall).receiveOwn),
		"adoptStub":      inStep((*guestCall).adoptStub),
		"disposeStub":    anytime(asIs),
		"useStub":        delivery(operation((*guestCall).useStub)),
		"takeStubCall":   inStep((*guestCall).takeStubCall),
		"answerStub":     inStep((*guestCall).answerStub),
		"notePath":       inStep((*guestCall).withShortTexts),

		// Bodies: see grants_values.go.
		"openInlet":     inStep((*guestCall).openInlet),
		"writeInlet":    operation((*guestCall).sendInTurn),
		"readInlet":     operation((*guestCall).readInlet),
		"peekInlet":     operation(asIs),
		"awaitInlet":    operation(asIs),
		"closeInlet":    inStep(asIs),
		"checkBodySize": inStep(asIs),
		"writePipe":     inStep((*guestCall).writePipe),
		"endPipe":       inStep((*guestCall).endPipe),

		// The network: see grants_network.go.
		"fetch":      subRequest((*guestCall).fetch),
		"dialServer": subRequest((*guestCall).dialServer),
		"lookUpHost": subRequest((*guestCall).lookUpHost),
		"dialTCP":    subRequest((*guestCall).dialTCP),
		"secureTCP":  operation((*guestCall).sendInTurn),
		"writeTCP":   operation((*guestCall).sendInTurn),
		"readTCP":    operation((*guestCall).readInTurn),

		// WebSockets: see grants_sockets.go.
		"openSocket":    subRequest((*guestCall).openSocket),
		"dialObject":    subRequest((*guestCall).dialObject),
		"localSocket":   inStep((*guestCall).localSocket),
		"newestUpgrade": inStep(asIs),
		"readSocket":    operation((*guestCall).readSocket),
		"socketSend":    inStep((*guestCall).useLink),
		"socketRepeat":  inStep((*guestCall).useLink),
		"socketClose":   inStep((*guestCall).closeLink),
		"readServer":    operation((*guestCall).readInTurn),
		"sendToServer":  inStep(asIs),
		"closeServer":   inStep((*guestCall).withShortTexts),
		"retryServer":   inStep((*guestCall).retryServer),

		// These work only in a facet, and on its own data: see grants_storage.go.
		"get":             inStep((*guestCall).withOwnKeys),
		"getMany":         inStep((*guestCall).withOwnKeys),
		"delete":          inStep((*guestCall).withOwnKeys),
		"put":             inStep((*guestCall).put),
		"list":            inStep((*guestCall).list),
		"keyBytes":        inStep(asIs),
		"deleteAll":       inStep(asIs),
		"noteCleared":     inStep(asIs),
		"getAlarm":        inStep(asIs),
		"setAlarm":        inStep(asIs), // a facet refuses it
		"deleteAlarm":     inStep(asIs),
		"sql":             inStep((*guestCall).sql),
		"takeRows":        inStep((*guestCall).takeRows),
		"readRows":        inStep((*guestCall).readRows),
		"closeRows":       inStep(asIs),
		"transactionSync": inStep((*guestCall).transactionSync),
		"rollback":        inStep(asIs),
		"transaction":     operation(asIs),
		"block":           operation(asIs),
		"sync":            operation(asIs),
		"abort":           inStep((*guestCall).withShortTexts),

		"openFacet":     inStep((*guestCall).withOwnKeys),
		"describeFacet": inStep(asIs),
		"startFacet":    inStep((*guestCall).startFacet),
		"failFacet":     inStep((*guestCall).endFacet),
		"abortFacet":    inStep((*guestCall).endFacet),
		"deleteFacet":   inStep((*guestCall).withOwnKeys),

		// A facet has no hibernating sockets, but libraries ask for them in each constructor.
		"socketsUnlisted":  inStep(asIs),
		"autoResponse":     inStep(asIs),
		"setAutoResponse":  inStep((*guestCall).withShortTexts),
		"socketTimeout":    inStep(asIs),
		"setSocketTimeout": inStep(asIs),
	}
}

// deniedFuncs has the functions that loaded code must not call, by the feature that they serve. A
// function that is in no list is denied too, but a test fails until somebody has decided.
var deniedFuncs = map[string]string{
	"The Cache API": "matchCache deleteCache beginPut writePut commitPut abandonPut",
	"A binding to KV, R2, D1, a queue or a workflow": "callStore callStoreAtEnd dropClaim " +
		"readUpload",
	"A Worker loader":            "openWorker needsCode supplyCode failCode allowsExperiments",
	"Email":                      "sendEmail replyEmail forwardEmail explainFinalEmail",
	"Workers AI":                 "fetchAI",
	"A binding to assets":        "fetchAsset",
	"Hyperdrive":                 "describeHyperdrive",
	"Rate limiting":              "allowRate",
	"A secret":                   "noteSecret",
	"A handler of a trigger":     "decideMessage declineRetry",
	"A workflow":                 "askStep endAttempt noteOutage parseDuration",
	"A Durable Object namespace": "keyOfText keyOfName textOfKey uniqueKey",
	recoveryFeature:              "currentBookmark bookmarkForTime restoreNextSession",
	hibernationFeature: "socketHibernate socketAttach socketAttachment socketTags " +
		"socketAnswered",
}

// No service can do the work of these features for a facet.
const (
	recoveryFeature    = "Point-in-time recovery"
	hibernationFeature = "WebSocket hibernation"
)

// listDenied returns the feature of each function in deniedFuncs.
var listDenied = sync.OnceValue(func() map[string]string {
	features := map[string]string{}
	for feature, names := range deniedFuncs {
		for name := range strings.FieldsSeq(names) {
			features[name] = feature
		}
	}
	return features
})

func deny(name string) engine.Func {
	return func(engine.Args) (any, error) {
		feature := cmp.Or(listDenied()[name], "The function "+name)
		remedy := "; give it a service in env that does the work"
		if feature == recoveryFeature || feature == hibernationFeature {
			remedy = ""
		}
		return nil, engine.Throw("Error", "%s is not available to a dynamically loaded Worker%s",
			feature, remedy)
	}
}

// maxText bounds a text of loaded code that the node only shows, such as a line or a stack.
const maxText = 16 << 10

func shorten(text string) string {
	if len(text) <= maxText {
		return text
	}
	return strings.ToValidUTF8(text[:maxText], "") + "…"
}

// withShortTexts runs a function whose texts are only shown.
func (c *guestCall) withShortTexts() (any, error) {
	for i, v := range c.args {
		if text, ok := v.(string); ok {
			c.args[i] = shorten(text)
		}
	}
	return c.run()
}

// readLocale runs in the node, which unpacks the locales once, and at no call's expense. That takes
// some 40 ms, so each child that did it for itself would exceed a low limits.cpuMs.
func (c *guestCall) readLocale() (any, error) {
	resume := c.iso.vm.Pause()
	intl.UnpackLocales()
	resume()
	return c.withShortTexts()
}

func (c *guestCall) decodeMessage() (any, error) {
	if _, err := grant.ReadValue(c.args.Bytes(0)); err != nil {
		return nil, refuseValue(err)
	}
	return c.run()
}
