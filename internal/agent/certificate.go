package agent

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/url"
	"time"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/util/cert"

	"go.opendefense.cloud/krop/internal/agent/instance"
	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
)

const (
	// certificateSecret has the webhook's certificate with its authority, and the key. All replicas serve it.
	certificateSecret = api.Name + "-webhook"
	// renewBefore is how long before its end the certificate, which lasts a year, is replaced.
	renewBefore = 90 * 24 * time.Hour
)

func (a *agent) certificate() (*tls.Certificate, error) {
	pair, err := tls.X509KeyPair(a.directory.secretValue(certificateSecret, corev1.TLSCertKey), a.directory.secretValue(certificateSecret, corev1.TLSPrivateKeyKey))
	if err != nil {
		return nil, errors.New("the leader has not issued the webhook's certificate yet")
	}
	return &pair, nil
}

// webhookPath can't be guessed. The webhook acts with the agent's credentials, and API servers show it no certificate by default.
func webhookPath(key []byte) string { return "/validate/" + instance.Hash(key) }

// ensureWebhook fills in what the chart leaves open: the authority, the path, and a rule for each API.
func (c *controller) ensureWebhook(ctx context.Context, apis []string) error {
	live, err := c.readWebhook(ctx)
	if err != nil {
		return err
	}
	wanted := live.DeepCopy()
	webhook := &wanted.Webhooks[0]
	address, err := addressOf(webhook.ClientConfig)
	if err != nil {
		return err
	}
	secret, err := c.ensureCertificate(ctx, address.Hostname(), live)
	if err != nil {
		return fmt.Errorf("the webhook's certificate: %w", err)
	}
	webhook.Rules, webhook.ClientConfig.CABundle = rulesFor(apis), secret.Data[corev1.TLSCertKey]
	if address.Path = webhookPath(secret.Data[corev1.TLSPrivateKeyKey]); webhook.ClientConfig.Service != nil {
		webhook.ClientConfig.Service.Path = &address.Path
	} else {
		webhook.ClientConfig.URL = new(address.String())
	}
	if !equality.Semantic.DeepEqual(wanted, live) {
		_, err = c.typed.AdmissionregistrationV1().ValidatingWebhookConfigurations().Update(ctx, wanted, metav1.UpdateOptions{FieldManager: api.Name})
	}
	err = errors.Join(err, c.ensureProtection(ctx, webhook))
	for _, name := range apis {
		err = errors.Join(err, c.ensureConversion(ctx, name, webhook.ClientConfig))
	}
	return err
}

func (a *agent) readWebhook(ctx context.Context) (*admissionregistrationv1.ValidatingWebhookConfiguration, error) {
	live, err := a.typed.AdmissionregistrationV1().ValidatingWebhookConfigurations().Get(ctx, api.Name, metav1.GetOptions{})
	if err == nil && len(live.Webhooks) != 1 {
		return nil, fmt.Errorf("the ValidatingWebhookConfiguration %s has %d webhooks, expected one", api.Name, len(live.Webhooks))
	}
	return live, err
}

// ensureConversion gives a definition the present address and authority. That needs neither a workspace nor a binding.
func (c *controller) ensureConversion(ctx context.Context, name string, admission admissionregistrationv1.WebhookClientConfig) error {
	live, err := c.converterOf(ctx, name, "")
	if api.IsProblem(err) {
		return nil // it is no longer the agent's
	}
	if err != nil || live.webhook == nil {
		return err
	}
	wanted, err := conversionConfig(admission, name, live.hash)
	if err == nil && !equality.Semantic.DeepEqual(wanted, live.webhook) {
		_, err = c.installerOf(name).patch(ctx, live.generation, []patchOperation{set("/spec/conversion/webhook/clientConfig", wanted)})
	}
	return err
}

// conversionConfig leads to the server of the admission webhook.
func conversionConfig(admission admissionregistrationv1.WebhookClientConfig, name, hash string) (*apiextensionsv1.WebhookClientConfig, error) {
	address, err := addressOf(admission)
	if err != nil {
		return nil, err
	}
	address.Path = conversionPrefix + name + "/" + hash
	config := &apiextensionsv1.WebhookClientConfig{CABundle: admission.CABundle}
	if service := admission.Service; service != nil {
		config.Service = &apiextensionsv1.ServiceReference{Namespace: service.Namespace, Name: service.Name, Port: service.Port, Path: &address.Path}
	} else {
		config.URL = new(address.String())
	}
	return config, nil
}

func addressOf(config admissionregistrationv1.WebhookClientConfig) (*url.URL, error) {
	if config.Service != nil {
		return &url.URL{Host: config.Service.Name + "." + config.Service.Namespace + ".svc"}, nil
	}
	return url.Parse(*config.URL) // an API server requires one of the two
}

func rulesFor(apis []string) (rules []admissionregistrationv1.RuleWithOperations) {
	for _, name := range apis {
		resource := schema.ParseGroupResource(name)
		rules = append(rules, admissionregistrationv1.RuleWithOperations{
			Operations: []admissionregistrationv1.OperationType{admissionregistrationv1.Create, admissionregistrationv1.Update, admissionregistrationv1.Delete},
			Rule: admissionregistrationv1.Rule{
				APIGroups: []string{resource.Group}, APIVersions: []string{"*"}, Resources: []string{resource.Resource, resource.Resource + "/" + scale},
				Scope: new(admissionregistrationv1.AllScopes),
			},
		})
	}
	return rules
}

// ensureCertificate issues a certificate unless the Secret has one for the host that lasts. The Secret goes with its owner.
func (c *controller) ensureCertificate(ctx context.Context, host string, owner metav1.Object) (*corev1.Secret, error) {
	secrets := c.typed.CoreV1().Secrets(c.Namespace)
	secret, err := secrets.Get(ctx, certificateSecret, metav1.GetOptions{})
	switch {
	case apierrors.IsNotFound(err):
		secret = &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: certificateSecret}, Type: corev1.SecretTypeTLS}
	case err != nil || lasts(secret, host):
		return secret, err
	}
	certificate, key, err := cert.GenerateSelfSignedCertKey(host, nil, nil)
	if err != nil {
		return nil, err
	}
	secret.Data = map[string][]byte{corev1.TLSCertKey: certificate, corev1.TLSPrivateKeyKey: key}
	secret.OwnerReferences = []metav1.OwnerReference{{
		APIVersion: admissionregistrationv1.SchemeGroupVersion.String(), Kind: "ValidatingWebhookConfiguration", Name: owner.GetName(), UID: owner.GetUID(),
	}}
	if secret.UID == "" {
		return secrets.Create(ctx, secret, metav1.CreateOptions{FieldManager: api.Name})
	}
	return secrets.Update(ctx, secret, metav1.UpdateOptions{FieldManager: api.Name})
}

func lasts(secret *corev1.Secret, host string) bool {
	pair, err := tls.X509KeyPair(secret.Data[corev1.TLSCertKey], secret.Data[corev1.TLSPrivateKeyKey])
	return err == nil && pair.Leaf.VerifyHostname(host) == nil && time.Until(pair.Leaf.NotAfter) > renewBefore
}
