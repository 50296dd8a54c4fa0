package channel

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strconv"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/remotecommand"
)

// ErrLost says that a connection has broken, or has ended without a Status.
var ErrLost = errors.New("the connection was lost")

// Output copies the channels Stdout and Stderr until the Status arrives. It returns nil for a success, a *StatusError for a failure,
// ErrLost, or the error of a writer.
func (c *Conn) Output(stdout, stderr io.Writer) error {
	for {
		id, data, err := c.Receive()
		switch {
		case err != nil:
			return ErrLost
		case len(data) == 0: // Kubernetes begins with such a message
		case id == Stdout:
			_, err = stdout.Write(data)
		case id == Stderr:
			_, err = stderr.Write(data)
		case id == Status:
			return errorIn(data)
		}
		if err != nil {
			return err
		}
	}
}

func errorIn(message []byte) error {
	var status metav1.Status
	if json.Unmarshal(message, &status) != nil {
		return ErrLost
	}
	if status.Status == metav1.StatusSuccess {
		return nil
	}
	return &apierrors.StatusError{ErrStatus: status}
}

// Finish sends the Status for a result, and closes the connection.
func (c *Conn) Finish(result error) {
	status := metav1.Status{Status: metav1.StatusSuccess}
	if failure, isStatus := errors.AsType[*apierrors.StatusError](result); isStatus {
		status = failure.ErrStatus
	} else if result != nil {
		status = metav1.Status{Status: metav1.StatusFailure, Message: result.Error()}
	}
	message, _ := json.Marshal(status) // it has only strings and numbers
	_ = c.Send(Status, message)        // it fails if the other side has left
	c.Close()
}

// Exited is the result of a command with an exit code other than 0.
func Exited(code uint8) error {
	return &apierrors.StatusError{ErrStatus: metav1.Status{
		Status: metav1.StatusFailure, Reason: remotecommand.NonZeroExitCodeReason, Message: fmt.Sprintf("the command has ended with exit code %d", code),
		Details: &metav1.StatusDetails{Causes: []metav1.StatusCause{{Type: remotecommand.ExitCodeCauseType, Message: strconv.Itoa(int(code))}}},
	}}
}

// ExitCode is the inverse of Exited. It is 0 for any other result.
func ExitCode(result error) uint8 {
	cause, _ := apierrors.StatusCause(result, remotecommand.ExitCodeCauseType)
	code, err := strconv.ParseUint(cause.Message, 10, 8)
	if err != nil {
		return 0
	}
	return uint8(code)
}
