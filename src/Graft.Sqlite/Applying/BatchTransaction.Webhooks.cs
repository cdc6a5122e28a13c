namespace Graft.Sqlite;

/// <content>Applies changes to webhooks.</content>
internal sealed partial class BatchTransaction
{
    private byte[] ChangeWebhooks(ReadOnlyMemory<byte> body)
    {
        WebhookChange change = WebhookCodec.ReadChange(body);
        Open();
        return WebhookStore.Apply(session, change) is { } error
            ? _executor.RefuseUnread(error)
            : _executor.DoneResult();
    }
}
