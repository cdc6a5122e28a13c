using System.Text.Json.Nodes;
using Graft.Consensus;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>Describes log entries in readable form: <c>/api/v1/log</c>.</summary>
internal sealed class LogApi(ClusterView cluster, ISqlDatabase database)
{
    private const int CountMax = 1000;
    private const int CountDefault = 20;
    private const int TextMax = 2000;
    private const int ValueMax = 200;
    private const int ValuesMax = 100;

    /// <summary>Lists entries starting at the given index, or the latest committed entries if none is given.</summary>
    internal async Task ListAsync(RequestContext exchange)
    {
        long count = exchange.Parameters.Count("count") ?? CountDefault;
        if (count is < 1 or > CountMax)
        {
            throw new RequestRefusedException($"count must be between 1 and {CountMax}");
        }

        ulong commit = (await cluster.Group.StatusAsync()).Commit.Value;
        ulong first = exchange.Parameters.Count("from") switch
        {
            null => commit < (ulong)count ? 1 : commit - (ulong)count + 1,
            > 0 and var from => (ulong)from,
            _ => throw new RequestRefusedException("from must be a log index greater than zero"),
        };
        var entries = new JsonArray();
        bool isMissing = await ReadAsync(first, (int)count, entries, exchange.Aborted)
            .WaitAsync(exchange.Timeout, exchange.Aborted);
        var response = new JsonObject { ["commit"] = commit, ["entries"] = entries };
        if (isMissing)
        {
            response["message"] =
                $"entry {first + (ulong)entries.Count} is no longer in this node's log: "
                + "it was compacted into a snapshot";
        }

        await exchange.RespondJsonAsync(json => JsonTree.Write(json, response));
    }

    internal static JsonObject Describe(LogLine entry)
    {
        var line = new JsonObject
        {
            ["index"] = entry.Id.Index.Value,
            ["term"] = entry.Id.Term.Value,
            ["kind"] = entry.Kind,
        };
        if (entry.Time is { } time)
        {
            line["time"] = time.ToString("O", System.Globalization.CultureInfo.InvariantCulture);
        }

        if (entry.IsVoid)
        {
            line["void"] = true;
        }

        if (entry.Session != 0)
        {
            (line["session"], line["sequence"]) = ($"{entry.Session}", entry.Sequence);
        }

        if (!entry.Command.IsEmpty)
        {
            string text = SqlWire.Describe(entry.Command);
            (line["bytes"], line["text"]) = (
                (long)entry.Command.Length,
                text.Length > TextMax ? $"{text[..TextMax]}…" : text
            );
        }

        IReadOnlyList<IReadOnlyList<string>> values = SqlWire.DescribeValues(entry.Command, ValueMax);
        if (values.Any(static each => each.Count > 0))
        {
            line["values"] = new JsonArray([
                .. values
                    .Take(ValuesMax)
                    .Select(static each =>
                        (JsonNode)new JsonArray([.. each.Take(ValuesMax).Select(static value => (JsonNode)value)])
                    ),
            ]);
        }

        return line;
    }

    // A page has a size limit, so large entries take several. Returns whether the next entry has been compacted.
    private async Task<bool> ReadAsync(ulong first, int count, JsonArray entries, CancellationToken cancellation)
    {
        LogPage page;
        do
        {
            var next = new LogIndex(first + (ulong)entries.Count);
            page = await cluster.Group.ReadLogAsync(next, count - entries.Count, cancellation);
            foreach (LogLine entry in page.Entries)
            {
                entries.Add((JsonNode)DescribeWithEnd(entry));
            }
        } while (page.Entries.Count > 0 && entries.Count < count);

        return page.IsMissing;
    }

    private JsonObject DescribeWithEnd(LogLine entry)
    {
        JsonObject line = Describe(entry);
        if (database.Machine?.FindFailure(entry.Id.Index) is { } failure)
        {
            line["error"] = failure.Message;
        }

        return line;
    }
}
