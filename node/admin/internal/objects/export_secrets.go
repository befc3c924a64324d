package objects

import (
	"bytes"
	"encoding/json"

	"github.com/ringfence/ringfence/actor/host"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/store/shard"
	"github.com/ringfence/ringfence/transport"
)

// omitSecrets takes the values of secrets out of the lines of the table of deployments.
func omitSecrets(lines []json.RawMessage) (err error) {
	for i := range lines {
		if lines[i], _, err = deploy.OmitSecrets(lines[i]); err != nil {
			return err
		}
	}
	return nil
}

// keepSecrets completes the imported records of the table that differ from the stored ones only in
// their omitted secrets. So a cluster agrees with its own export, and loses no secret to it. It
// also agrees with an export that has the values which it lacks: the command sets those afterwards.
func (s *Service) keepSecrets(at place, c *host.Change) error {
	if at.object != deploy.TableID || c.Content == nil {
		return nil
	}

	at, err := s.place(at.shard, false, true)
	if err != nil {
		return err
	}
	defer at.release()

	for i, item := range c.Content.Items {
		imported := hosting.SharedBytes(item.Value)
		bare, omitted, _ := deploy.OmitStoredSecrets(item.Key, imported)
		if len(omitted) == 0 {
			continue // it has no secrets
		}

		key := append(shard.ObjectPrefix(deploy.TableID.Class, deploy.TableID.Key), item.Key...)
		stored, _, err := at.Get(key)
		if err != nil {
			return err
		}
		if !bytes.Equal(bare, imported) { // it has their values
			if bytes.Equal(bare, stored) {
				c.Content.Items[i].Value = hosting.NewValue(bare)
			}
			continue
		}
		if bare, _, _ := deploy.OmitStoredSecrets(item.Key, stored); bytes.Equal(bare, imported) {
			c.Content.Items[i].Value = hosting.NewValue(bytes.Clone(stored))
		} else if err := s.checkUpgraded(); err != nil { // 0.7.0 would run without the secrets
			return transport.Refuse(transport.CodeOther, "cannot import Workers without their "+
				"secrets: %v, or export with --secrets", err)
		}
	}
	return nil
}
