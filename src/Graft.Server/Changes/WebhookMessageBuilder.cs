using System.Buffers;
using System.Globalization;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>
/// Turns each transaction into one message, or into several parts if it is large. The parts depend only on the changes,
/// so every leader builds the same messages.
/// </summary>
internal sealed class WebhookMessageBuilder(Webhook webhook)
{
    /// <summary>The limit on the changes in a message. A single change that is larger is sent alone.</summary>
    internal const int ChangesBytesMax = 512 * 1024;

    private ArrayBufferWriter<byte> _changes = new();
    private int _part;

    /// <summary>Adds the next item of the stream, and returns a message if one is complete.</summary>
    internal WebhookMessage? Add(RowChange change)
    {
        if (change.Kind == RowChangeKind.Commit)
        {
            return Finish(change, isLast: true);
        }

        var item = new ArrayBufferWriter<byte>();
        ChangeJson.Write(new GoJson(item), change, ValueEncoding.Lossless);
        WebhookMessage? full =
            _changes.WrittenCount > 0 && _changes.WrittenCount + item.WrittenCount >= ChangesBytesMax
                ? Finish(change, isLast: false)
                : null;
        _changes.Write(_changes.WrittenCount > 0 ? ","u8 : []);
        _changes.Write(item.WrittenSpan);
        return full;
    }

    private WebhookMessage Finish(RowChange change, bool isLast)
    {
        var body = new ArrayBufferWriter<byte>(_changes.WrittenCount + 256);
        var json = new GoJson(body);
        json.BeginObject();
        ChangeJson.WriteText(json, "type", "graft.transaction");
        ChangeJson.WriteText(json, "timestamp", ChangeJson.TimeOf(change.Time));
        json.Name("data");
        json.BeginObject();
        ChangeJson.WriteText(json, "webhook", webhook.Name);
        json.Name("position");
        json.Number(change.Position);
        json.Name("part");
        json.Number((long)_part);
        json.Name("last");
        json.Boolean(isLast);
        json.Name("changes");
        json.BeginArray();
        body.Write(_changes.WrittenSpan);
        json.EndArray();
        json.EndObject();
        json.EndObject();

        string id = string.Create(CultureInfo.InvariantCulture, $"msg_{webhook.Id}_{change.Position}_{_part}");
        (_changes, _part) = (new ArrayBufferWriter<byte>(), isLast ? 0 : _part + 1);
        return new WebhookMessage(id, change.Position, body.WrittenMemory);
    }
}
