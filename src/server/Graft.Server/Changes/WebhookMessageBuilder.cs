using System.Buffers;
using System.Globalization;
using System.Numerics;
using System.Security.Cryptography;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>
/// Turns each transaction or copy into one message, or into several parts if it is large. A transaction's parts depend
/// only on its changes and the webhook's replicated limits, so every leader builds the same messages.
/// </summary>
internal sealed class WebhookMessageBuilder(Webhook webhook)
{
    /// <summary>The limit of a new webhook. Express accepts bodies of up to 100 KiB by default.</summary>
    internal static readonly WebhookPartLimit DefaultLimit = new(0, 0, 64 << 10);

    // The size that version 0.3.0 uses. It applies to the messages before a webhook's first limit.
    private const int ReleasedBytes = 512 << 10;
    private const int BytesMin = 1 << 10;

    private MeteredBuffer _changes = new();
    private long _part;

    // The number of changes in the earlier parts, and in the current one.
    private long _first;
    private long _count;
    private string? _table;

    // Random, because the receiver must not ignore any part of a restarted copy, even at the same position.
    private string? _copy;

    /// <summary>Starts a copy, which replaces an unfinished transaction or copy.</summary>
    internal void BeginCopy()
    {
        (_changes, _part, _first, _count) = (new MeteredBuffer(), 0, 0, 0);
        _copy = RandomNumberGenerator.GetHexString(16, lowercase: true);
    }

    /// <summary>Adds the next item of the stream, and returns a message if one is ready to be sent.</summary>
    internal WebhookMessage? Add(RowChange change)
    {
        if (change.Kind == RowChangeKind.Commit)
        {
            return Finish(change, isLast: true);
        }

        var item = new MeteredBuffer();
        ChangeJson.Write(new GoJson(item), change, ValueEncoding.Lossless);
        WebhookMessage? full =
            _changes.WrittenCount > 0 && _changes.WrittenCount + item.WrittenCount >= BytesMax(change.Position)
                ? Finish(change, isLast: false)
                : null;
        if (_changes.WrittenCount == 0)
        {
            // A large change is always the first of its part, and isn't copied.
            _changes = item;
        }
        else
        {
            _changes.Write(","u8);
            _changes.Write(item.WrittenMemory.Span);
        }

        (_count, _table) = (_count + 1, change.Table);
        return full;
    }

    private int BytesMax(long position)
    {
        for (int i = webhook.PartLimits.Count - 1; i >= 0; i--)
        {
            if (_copy is not null || webhook.PartLimits[i].AppliesTo(position, _part))
            {
                return webhook.PartLimits[i].Bytes;
            }
        }

        return ReleasedBytes;
    }

    // A message has the ID and body of version 0.3.0 only if that version splits the transaction in the same way. Any
    // other part of a transaction names its range of changes.
    private bool NamesRange(long position, bool isLast) =>
        _copy is null && !(_part == 0 && isLast) && BytesMax(position) != ReleasedBytes;

    private string IdOf(long position, bool isLast)
    {
        string id = string.Create(CultureInfo.InvariantCulture, $"msg_{webhook.Id}_{position}_{_part}");
        return _copy is not null ? $"{id}_copy{_copy}"
            : !NamesRange(position, isLast) ? id
            : string.Create(CultureInfo.InvariantCulture, $"{id}_{_first}_{_count}");
    }

    private WebhookPartLimit? SmallerLimit(long position)
    {
        if (_count < 2 || _changes.WrittenCount <= BytesMin)
        {
            return null;
        }

        // The transaction at a copy's position may have been sent already.
        int bytes = Math.Min(DefaultLimit.Bytes, 1 << BitOperations.Log2((uint)_changes.WrittenCount - 1));
        return _copy is null
            ? new WebhookPartLimit(position, _part, bytes)
            : new WebhookPartLimit(position + 1, 0, bytes);
    }

    private WebhookMessage? Finish(RowChange change, bool isLast)
    {
        var body = new MeteredBuffer(_changes.WrittenCount + 1024);
        var json = new GoJson(body);
        json.BeginObject();
        ChangeJson.WriteText(json, "type", "graft.transaction");
        ChangeJson.WriteText(json, "timestamp", ChangeJson.TimeOf(change.Time));
        json.Name("data");
        json.BeginObject();
        ChangeJson.WriteText(json, "webhook", webhook.Name);
        json.Name("position");
        json.Number(change.Position);
        ChangeJson.WriteText(json, "copy", _copy);
        json.Name("part");
        json.Number(_part);
        if (NamesRange(change.Position, isLast))
        {
            // No leader can know whether a rejected message was accepted earlier, because that response may have been
            // lost. The offset identifies each change, however the transaction is split.
            json.Name("offset");
            json.Number(_first);
        }

        json.Name("last");
        json.Boolean(isLast);
        json.Name("changes");
        json.BeginArray();
        body.Write(_changes.WrittenMemory.Span);
        json.EndArray();
        json.EndObject();
        json.EndObject();

        var message = new WebhookMessage(IdOf(change.Position, isLast), change.Position, body.WrittenMemory)
        {
            SmallerLimit = SmallerLimit(change.Position),
            SingleChangeTable = _count == 1 ? _table : null,
        };
        bool wasAccepted = _copy is null && change.Position == webhook.SplitAt.Position && _part < webhook.SplitAt.Part;
        (_part, _first, _copy) = isLast ? (0, 0, null) : (_part + 1, _first + _count, _copy);
        (_changes, _count) = (new MeteredBuffer(), 0);
        return wasAccepted ? null : message;
    }
}
