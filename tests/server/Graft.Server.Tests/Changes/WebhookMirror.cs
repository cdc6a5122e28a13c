using System.Text.Json;
using System.Text.Json.Nodes;
using Graft.Sqlite;
using Graft.Sqlite.Tests;

namespace Graft.Server.Tests;

/// <summary>
/// Applies a receiver's accepted messages to a <see cref="Mirror"/>, and ignores repeated IDs. Checks that an ID always
/// has the same body, whether or not the message was accepted.
/// </summary>
internal sealed class WebhookMirror(WebhookReceiver receiver) : IDisposable
{
    private readonly Dictionary<string, string> _bodies = [];
    private readonly HashSet<string> _processed = [];
    private readonly Dictionary<long, int> _counts = [];
    private readonly Mirror _mirror = new();

    /// <summary>The number of messages that the receiver has rejected.</summary>
    internal int Rejected { get; private set; }

    /// <summary>Whether to also recognize repeated changes by their offsets.</summary>
    internal bool UsesOffsets { get; init; }

    public void Dispose() => _mirror.Dispose();

    /// <summary>Processes the next message.</summary>
    /// <returns>The position of the transaction or copy that the message ends; otherwise 0.</returns>
    internal async Task<long> NextAsync()
    {
        WebhookReceiver.Request request = await receiver.NextAsync();
        _bodies.TryAdd(request.Id, request.Body);
        Assert.Equal(_bodies[request.Id], request.Body);
        if (request.Status != 204)
        {
            Rejected++;
            return 0;
        }

        JsonNode data = JsonNode.Parse(request.Body)!["data"]!;
        if (_processed.Add(request.Id))
        {
            long position = (long)data["position"]!;
            int count = _counts.GetValueOrDefault(position);
            int repeated = UsesOffsets && (int?)data["offset"] is { } offset ? count - offset : 0;
            foreach (JsonNode? change in data["changes"]!.AsArray().Skip(repeated))
            {
                _counts[position] = ++count;
                _mirror.Apply(Parse(change!));
            }
        }

        return (bool)data["last"]! ? (long)data["position"]! : 0;
    }

    /// <summary>Waits for the newest transaction, which must concern the webhook, and compares the databases.</summary>
    internal async Task AssertCatchesUpAsync(SqliteServer server, string? table)
    {
        CancellationToken cancellation = TestContext.Current.CancellationToken;
        SqliteDatabase database = server.Server.Database;
        await using ChangeSubscription newest = database.Subscribe(new ChangeStreamOptions());
        await newest.NextAsync(TimeSpan.Zero, cancellation);
        long position = 0;
        while (position < newest.Position)
        {
            position = await NextAsync();
        }

        await _mirror.AssertEqualAsync(
            async sql =>
                SqlWire.DecodeAnswer(
                    await database.Machine.QueryAsync(
                        SqlWire.Encode(new SqlQuery([new SqlStatement(sql)])),
                        cancellation
                    )
                ),
            table
        );
    }

    private static RowChange Parse(JsonNode change) =>
        new()
        {
            Kind = Enum.Parse<RowChangeKind>((string)change["op"]!, ignoreCase: true),
            Position = (long)change["position"]!,
            Table = (string?)change["table"],
            Sql = (string?)change["sql"],
            LegacyAlterTable = (bool?)change["legacy_alter_table"] ?? false,
            Columns = [.. ((change["after"] ?? change["before"])?.AsObject() ?? []).Select(static each => each.Key)],
            OldRowId = (long?)(change["old_rowid"] ?? change["rowid"]),
            NewRowId = (long?)change["rowid"],
            Before = Values(change["before"]),
            After = Values(change["after"]),
        };

    private static SqlValue[]? Values(JsonNode? row) =>
        row
            ?.AsObject()
            .Select(static each =>
                each.Value is not { } value ? SqlValue.Null
                : value.GetValueKind() == JsonValueKind.Number ? SqlValue.FromInteger((long)value)
                : SqlValue.FromText((string)value!)
            )
            .ToArray();
}
