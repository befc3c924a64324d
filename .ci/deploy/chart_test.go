package deploy

import (
	"encoding/json"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"
)

// A chart cannot read files outside its folder.
func TestChartHasTheAlerts(t *testing.T) {
	if read(t, files+"chart/alerts.yaml") != read(t, files+"alerts.yaml") {
		t.Error("chart/alerts.yaml is stale; copy alerts.yaml there")
	}
}

// render returns the chart's objects as JSON, by kind and name.
func render(t *testing.T, release string, flags ...string) map[string][]byte {
	t.Helper()
	c := exec.Command("helm", append([]string{"template", release, files + "chart"}, flags...)...)
	var stderr strings.Builder
	c.Stderr = &stderr
	out, err := c.Output()
	if err != nil {
		t.Fatalf("%q: %v\n%s", flags, err, &stderr)
	}

	objects := map[string][]byte{}
	for doc := range strings.SplitSeq(string(out), "\n---\n") {
		// Decoding YAML directly would turn a number into the string that a field wants.
		text, err := yaml.YAMLToJSON([]byte(doc))
		if err != nil {
			t.Fatalf("%v in\n%s", err, doc)
		}
		o := as[metav1.PartialObjectMetadata](t, text)
		objects[o.Kind+"/"+o.Name] = text
	}
	return objects
}

func as[T any](t *testing.T, text []byte) (object T) {
	t.Helper()
	if err := json.Unmarshal(text, &object); err != nil {
		t.Fatalf("%v in\n%s", err, text)
	}
	return object
}

func renderPod(t *testing.T, flags ...string) corev1.PodSpec {
	t.Helper()
	set := as[appsv1.StatefulSet](t, render(t, "shop", flags...)["StatefulSet/shop"])
	return set.Spec.Template.Spec
}

func TestChartKeepsNamesAsStrings(t *testing.T) {
	for _, name := range []string{"123", "1e3", "true", "no", "null"} {
		objects := render(t, name, "--namespace", name, "--set-string", "serviceAccountName="+name,
			"--set", "ingress.enabled=true,monitoring.enabled=true")
		for _, kind := range []string{"StatefulSet", "PodDisruptionBudget", "Service", "Ingress",
			"ServiceMonitor", "PrometheusRule"} {
			if objects[kind+"/"+name] == nil {
				t.Fatalf("there is no %s named %q", kind, name)
			}
		}

		as[batchv1.Job](t, objects["Job/"+name+"-scale"])
		set := as[appsv1.StatefulSet](t, objects["StatefulSet/"+name])
		if got := set.Spec.Template.Spec.ServiceAccountName; got != name {
			t.Errorf("the service account is %q, want %q", got, name)
		}
	}
}

func TestChartGivesNodesTheTimeThatTheirFlagsAllow(t *testing.T) {
	for args, want := range map[string]int64{
		`[]`:                               50,
		`["--drain-timeout=5s"]`:           50,
		`["--drain-timeout=$(DRAIN)"]`:     50,
		`["--drain-timeout=2m"]`:           145,
		`["--drain-timeout", "1h1m30.5s"]`: 3715,
		`["--drain-timeout=9m", "--drain-timeout=90s", "--stop-delay=1m"]`: 165,
	} {
		pod := renderPod(t, "--set-json", "extraArgs="+args)
		if got := *pod.TerminationGracePeriodSeconds; got != want {
			t.Errorf("%s: the grace period is %d s, want %d", args, got, want)
		}
	}
	checkGrace(t, "the chart, after the stop delay",
		time.Duration(*renderPod(t).TerminationGracePeriodSeconds-10)*time.Second)
}

// Before 1.34, Kubernetes ignores minReadySeconds for Parallel pods.
func TestChartPausesARolloutOnEachKubernetes(t *testing.T) {
	for version, needsProbe := range map[string]bool{"1.27.16": true, "1.33.4-eks-1": true,
		"1.34.0": false} {
		set := as[appsv1.StatefulSet](t,
			render(t, "shop", "--kube-version", version)["StatefulSet/shop"])
		probe := set.Spec.Template.Spec.Containers[0].ReadinessProbe
		wait := (probe.SuccessThreshold - 1) * probe.PeriodSeconds
		if (wait >= set.Spec.MinReadySeconds) != needsProbe {
			t.Errorf("%s: the probe is %+v", version, probe)
		}
	}
}

func TestChartsLoadBalancerKeepsVisitorsAddresses(t *testing.T) {
	// Kubernetes refuses the policy for ClusterIP, and a NodePort must answer on all machines.
	for kind, want := range map[string]corev1.ServiceExternalTrafficPolicy{"ClusterIP": "",
		"NodePort": "", "LoadBalancer": corev1.ServiceExternalTrafficPolicyLocal} {
		web := as[corev1.Service](t,
			render(t, "shop", "--set", "service.webType="+kind)["Service/shop-web"])
		if got := web.Spec.ExternalTrafficPolicy; got != want {
			t.Errorf("%s has the policy %q", kind, got)
		}
	}
}

func TestArgoCDScalesBetweenTheSecretAndThePods(t *testing.T) {
	objects := render(t, "shop")
	annotation := func(object, name string) string {
		return as[metav1.PartialObjectMetadata](t, objects[object]).
			Annotations["argocd.argoproj.io/"+name]
	}
	wave := func(object string) int {
		n, _ := strconv.Atoi(annotation(object, "sync-wave")) // the default is 0
		return n
	}

	const job = "Job/shop-scale"
	if annotation(job, "hook") != "Sync" || wave("Secret/shop-keys") >= wave(job) ||
		wave(job) >= min(wave("StatefulSet/shop"), wave("ConfigMap/shop-size")) {
		t.Error("the job is out of order")
	}
}
