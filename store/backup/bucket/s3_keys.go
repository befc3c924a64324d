package bucket

import (
	"errors"
	"fmt"
	"io/fs"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"
)

// keysLife is how long keys are used before they are read again. So a running node finds new keys
// in the file.
const keysLife = time.Minute

// keyError is a failure to get keys. It has its remedy already.
type keyError struct{ error }

func (e keyError) Unwrap() error { return e.error }

// keys finds the keys for S3. The library's own chain hides why it found none, and then sends
// requests without any. The library calls these methods under a lock.
type keys struct {
	role    *credentials.IAM // nil unless the URL asks for it: it talks to a metadata service
	expires time.Time
}

func (k *keys) IsExpired() bool {
	if k.role != nil {
		return k.role.IsExpired()
	}
	return !time.Now().Before(k.expires)
}

func (k *keys) Retrieve() (credentials.Value, error) { return k.RetrieveWithCredContext(nil) }

func (k *keys) RetrieveWithCredContext(c *credentials.CredContext) (credentials.Value, error) {
	if k.role != nil {
		v, err := k.role.RetrieveWithCredContext(c)
		if err == nil && (v.AccessKeyID == "" || v.SecretAccessKey == "") {
			err = errors.New("the answer has no keys") // the library takes any JSON for keys
		}
		if err != nil {
			return v, keyError{fmt.Errorf("the machine's role gave no credentials: %w; attach a "+
				"role, or leave credentials=role out", err)}
		}
		return v, nil
	}
	v, err := ownKeys(c)
	if err != nil {
		return v, keyError{err}
	}
	k.expires = time.Now().Add(keysLife)
	return v, nil
}

// ownKeys returns the keys of the environment, or else those of the shared file.
func ownKeys(c *credentials.CredContext) (credentials.Value, error) {
	v := credentials.Value{SignerType: credentials.SignatureV4,
		AccessKeyID:     setting("AWS_ACCESS_KEY_ID"),
		SecretAccessKey: setting("AWS_SECRET_ACCESS_KEY"),
		SessionToken:    setting("AWS_SESSION_TOKEN")}
	switch {
	case v.AccessKeyID != "" && v.SecretAccessKey != "":
		return v, nil
	case v.AccessKeyID != "" || v.SecretAccessKey != "":
		return v, errors.New("only one of AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY is set; " +
			"set both")
	}
	v, err := new(credentials.FileAWSCredentials).RetrieveWithCredContext(c)
	switch {
	case err == nil && v.AccessKeyID != "":
		return v, nil
	case errors.Is(err, fs.ErrPermission):
		return v, fmt.Errorf("%w; let this user read the credentials", err)
	case errors.Is(err, fs.ErrNotExist):
		return v, errors.New("there are no credentials; set AWS_ACCESS_KEY_ID and " +
			"AWS_SECRET_ACCESS_KEY, write ~/.aws/credentials, or add credentials=role to the URL")
	}
	// The parser's error may quote a line with a secret.
	return v, errors.New("the profile in ~/.aws or AWS_SHARED_CREDENTIALS_FILE gives no " +
		"credentials; check AWS_PROFILE, and its lines aws_access_key_id and aws_secret_access_key")
}
