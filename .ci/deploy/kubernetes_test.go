package deploy

import (
	"fmt"
	"maps"
	"os/exec"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer/json"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/moby/buildkit/frontend/dockerfile/instructions"
)

func manifests(t *testing.T) (*appsv1.StatefulSet, *policyv1.PodDisruptionBudget,
	map[string]*corev1.Service) {
	t.Helper()
	return decode(t, read(t, files+"kubernetes.yaml"))
}

// decode decodes a file as an API server does that refuses unknown and repeated fields.
func decode(t *testing.T, text string) (set *appsv1.StatefulSet,
	budget *policyv1.PodDisruptionBudget, services map[string]*corev1.Service) {
	t.Helper()
	known := runtime.NewScheme()
	for _, add := range []func(*runtime.Scheme) error{
		appsv1.AddToScheme, corev1.AddToScheme, policyv1.AddToScheme} {
		if err := add(known); err != nil {
			t.Fatal(err)
		}
	}
	decoder := json.NewSerializerWithOptions(json.DefaultMetaFactory, known, known,
		json.SerializerOptions{Yaml: true, Strict: true})
	services = make(map[string]*corev1.Service)
	for _, doc := range strings.Split(text, "\n---\n") {
		o, _, err := decoder.Decode([]byte(doc), nil, nil)
		if err != nil {
			t.Fatalf("%v in\n%s", err, doc)
		}
		switch o := o.(type) {
		case *appsv1.StatefulSet:
			set = o
		case *policyv1.PodDisruptionBudget:
			budget = o
		case *corev1.Service:
			services[o.Name] = o
		}
	}
	if set == nil || budget == nil || len(services) != 2 {
		t.Fatalf("want a StatefulSet, a PodDisruptionBudget and two Services, got %v, %v and %d",
			set, budget, len(services))
	}
	return set, budget, services
}

func TestKubernetes(t *testing.T) {
	set, budget, services := manifests(t)
	pod := set.Spec.Template.Spec
	node := pod.Containers[0]

	// An older image would refuse the flag, but ignores the variable.
	var delay time.Duration
	for _, v := range node.Env {
		if v.Name == "RINGFENCE_STOP_DELAY" {
			delay, _ = time.ParseDuration(v.Value)
		}
	}
	if delay <= 0 {
		t.Error("a pod closes its ports before Services have dropped it")
	}
	grace := time.Duration(*pod.TerminationGracePeriodSeconds) * time.Second
	checkGrace(t, "kubernetes.yaml, after the stop delay", grace-delay)

	args := slices.Clone(node.Args)
	for i := range args {
		args[i] = strings.ReplaceAll(args[i], "$(POD_IP)", "10.0.0.5")
	}
	checkArgs(t, args)

	isNamed := false
	for _, v := range node.Env {
		if slices.Contains(args, "--cluster-name=$("+v.Name+")") {
			isNamed = v.ValueFrom.FieldRef.FieldPath == "metadata.namespace"
		}
	}
	if !isNamed {
		t.Error("the cluster is not named after its namespace")
	}

	// What selects pods finds these.
	labels := set.Spec.Template.Labels
	apart := pod.Affinity.PodAntiAffinity.RequiredDuringSchedulingIgnoredDuringExecution[0].LabelSelector.MatchLabels
	selectors := []map[string]string{set.Spec.Selector.MatchLabels,
		budget.Spec.Selector.MatchLabels, apart}
	ports := make(map[string]int32)
	for _, p := range node.Ports {
		ports[p.Name] = p.ContainerPort
	}
	for name, s := range services {
		selectors = append(selectors, s.Spec.Selector)
		for _, p := range s.Spec.Ports {
			if p.Port != ports[p.Name] {
				t.Errorf("service %s has %s at %d, the container at %d", name, p.Name, p.Port,
					ports[p.Name])
			}
		}
	}
	for _, s := range selectors {
		if !maps.Equal(s, labels) {
			t.Errorf("a selector has %v, the pods have %v", s, labels)
		}
	}
	if want := (map[string]int32{"calls": 7420, "gossip": 7421, "gossip-udp": 7421,
		"http": 7422}); !maps.Equal(ports, want) {
		t.Errorf("the container has the ports %v, the node %v", ports, want)
	}
	for _, p := range []*corev1.Probe{node.StartupProbe, node.LivenessProbe, node.ReadinessProbe} {
		if p.HTTPGet.Port != intstr.FromString("http") {
			t.Errorf("a probe asks port %v", p.HTTPGet.Port)
		}
	}

	// Nodes find each other before they are ready.
	seeds := services[set.Spec.ServiceName]
	if seeds == nil || seeds.Spec.ClusterIP != "None" || !seeds.Spec.PublishNotReadyAddresses {
		t.Errorf("%s must be headless and publish addresses that are not ready",
			set.Spec.ServiceName)
	}
	if !slices.Contains(node.Args, "--join="+set.Spec.ServiceName+":7421") {
		t.Errorf("no --join to %s in %q", set.Spec.ServiceName, node.Args)
	}

	memory := resource.MustParse("0")
	for _, e := range node.Env {
		if e.Name == "GOMEMLIMIT" {
			memory = resource.MustParse(strings.TrimSuffix(e.Value, "B"))
		}
	}
	if memory.IsZero() || memory.Cmp(*node.Resources.Limits.Memory()) >= 0 {
		t.Errorf("GOMEMLIMIT is %v, the limit of the container %v", &memory,
			node.Resources.Limits.Memory())
	}
}

func TestPodsUseAnImageThatIsOnTheirMachine(t *testing.T) {
	text := regexp.MustCompile(`(?m)^( *)# (.*) # RESTORE$`).
		ReplaceAllString(read(t, files+"kubernetes.yaml"), "$1$2")
	set, _, _ := decode(t, text)
	pod := set.Spec.Template.Spec
	for _, c := range []corev1.Container{pod.InitContainers[0], pod.Containers[0]} {
		if c.ImagePullPolicy != corev1.PullIfNotPresent {
			t.Errorf("container %s has the pull policy %q", c.Name, c.ImagePullPolicy)
		}
	}
}

// podWith runs the commands in the comment of kubernetes.yaml that turn on the lines with marks.
func podWith(t *testing.T, marks ...string) corev1.PodSpec {
	t.Helper()
	args := []string{"-e", ""}
	for _, mark := range marks {
		script := regexp.MustCompile("sed -i '(/# " + mark + "[^']+)' kubernetes.yaml").
			FindStringSubmatch(read(t, files+"kubernetes.yaml"))
		if script == nil {
			t.Fatalf("kubernetes.yaml has no command for %s", mark)
		}
		args = append(args, "-e", script[1])
	}

	out, err := exec.Command("sed", append(args, files+"kubernetes.yaml")...).Output()
	if err != nil {
		t.Fatal(err)
	}
	set, _, _ := decode(t, string(out))
	return set.Spec.Template.Spec
}

// checkSecret fails unless the node has a Secret at dir, which only its group may read.
func checkSecret(t *testing.T, pod corev1.PodSpec, dir, secret string) {
	t.Helper()
	for _, m := range pod.Containers[0].VolumeMounts {
		for _, v := range pod.Volumes {
			if m.MountPath == dir && v.Name == m.Name && v.Secret.SecretName == secret &&
				*v.Secret.DefaultMode == 0o440 {
				return
			}
		}
	}
	t.Errorf("the node lacks the Secret %s at %s", secret, dir)
}

func TestKubernetesWithBackup(t *testing.T) {
	pod := podWith(t, "BACKUP")
	checkSecret(t, pod, "/backup-key", "ringfence-backup-key")
	node := pod.Containers[0]
	if !slices.Contains(node.Args, "--backup=$(BACKUP_URL)") || len(node.EnvFrom) != 1 ||
		!slices.Contains(node.Args, "--backup-key-file=/backup-key/backup.key") ||
		node.EnvFrom[0].SecretRef.Name != "ringfence-backup" {
		t.Errorf("the node has %q and %v", node.Args, node.EnvFrom)
	}
	checkArgs(t, node.Args)
}

func TestKubernetesWithRestore(t *testing.T) {
	pod := podWith(t, "BACKUP", "RESTORE")
	first, node := pod.InitContainers[0], pod.Containers[0]
	checkArgs(t, first.Args)
	for _, arg := range node.Args {
		shared := regexp.MustCompile("^--(data|bootstrap-expect|backup-key-file)=").MatchString(arg)
		if shared && !slices.Contains(first.Args, arg) {
			t.Errorf("the init container lacks %s", arg)
		}
	}
	if first.Image != node.Image || !reflect.DeepEqual(first.VolumeMounts, node.VolumeMounts) {
		t.Errorf("the init container has %s and %v", first.Image, first.VolumeMounts)
	}
}

func TestKubernetesWithZones(t *testing.T) {
	pod := podWith(t, "ZONES")
	node, spread := pod.Containers[0], pod.TopologySpreadConstraints
	label := slices.ContainsFunc(node.Env, func(v corev1.EnvVar) bool {
		return v.Name == "ZONE" &&
			v.ValueFrom.FieldRef.FieldPath == "metadata.labels['"+corev1.LabelTopologyZone+"']"
	})
	if !slices.Contains(node.Args, "--zone=$(ZONE)") || !label || len(spread) != 1 ||
		spread[0].TopologyKey != corev1.LabelTopologyZone {
		t.Errorf("%v, %v, %v", node.Args, node.Env, spread)
	}
}

func TestPodsHaveTLS(t *testing.T) {
	checkSecret(t, podWith(t), "/tls", "ringfence-tls")
	pod := podWith(t, "BACKUP", "RESTORE")
	for _, c := range slices.Concat(pod.InitContainers, pod.Containers) {
		if !slices.Contains(c.Env, corev1.EnvVar{Name: "RINGFENCE_TLS", Value: "/tls"}) {
			t.Errorf("container %s has %v", c.Name, c.Env)
		}
	}
}

// TestKubernetesRunsTheImage: user and volume are those of the Dockerfile.
func TestKubernetesRunsTheImage(t *testing.T) {
	_, final, err := dockerfile()
	if err != nil {
		t.Fatal(err)
	}
	set, _, _ := manifests(t)
	pod := set.Spec.Template.Spec
	user := pod.SecurityContext
	if got, want := fmt.Sprintf("%d:%d", *user.RunAsUser, *user.FSGroup),
		must[*instructions.UserCommand](t, final).User; got != want {
		t.Errorf("pods run as %s, the image as %s", got, want)
	}
	mount := pod.Containers[0].VolumeMounts[0]
	if want := must[*instructions.VolumeCommand](t, final).Volumes[0]; mount.MountPath != want ||
		mount.Name != set.Spec.VolumeClaimTemplates[0].Name {
		t.Errorf("the volume %s is at %s, the image has its data at %s", mount.Name,
			mount.MountPath, want)
	}
}
