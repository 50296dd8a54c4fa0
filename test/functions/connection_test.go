package functions

import "testing"

func TestConnectionDetailsBecomeAProducedSecret(t *testing.T) {
	provider, consumer, _ := scene(t)
	provider.offer("logins", testdata(t, "logins.yaml"), consumer)
	const user = "get secret mail-connection -o go-template={{.data.user|base64decode}}"
	consumer.apply(instance("Login", "mail", "user: first"))
	consumer.run(user, "first")
	consumer.apply(instance("Login", "mail", "user: second"))
	consumer.run(user, "second")
	consumer.run("delete login mail")
	consumer.fails("", user, "NotFound")
}
