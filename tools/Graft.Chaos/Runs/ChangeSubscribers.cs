using System.Net;
using System.Net.ServerSentEvents;
using System.Text.Json;
using Graft.Consensus;
using Graft.Data;
using Graft.Sqlite;

namespace Graft.Chaos;

/// <summary>
/// Two subscribers to row changes that must see every change exactly once and in order: one uses ADO.NET, and one uses
/// server-sent events and also leaves healthy nodes at random, often inside a transaction.
/// </summary>
internal sealed class ChangeSubscribers : IDisposable
{
    private const int MovesPerThousandEvents = 2;

    // Three missed heartbeats.
    private static readonly TimeSpan SilenceMax = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(200);

    private readonly CancellationTokenSource _stop = new();
    private readonly ChangeCopy _events;
    private readonly ChangeCopy _data;
    private readonly Task _running;
    private string _lastEventId = "";
    private int _connections;

    /// <summary>Starts both subscribers at the oldest change. They own the HTTP client and the data source.</summary>
    internal ChangeSubscribers(
        IReadOnlyList<Uri> nodes,
        HttpClient http,
        GraftDataSource source,
        SeededRandom random,
        Findings findings
    )
    {
        (_events, _data) = (new ChangeCopy("HTTP", findings.Add), new ChangeCopy("ADO.NET", findings.Add));
        CancellationToken stop = _stop.Token;
        _running = Task.WhenAll(
            Task.Run(() => FollowEventsAsync(nodes, http, random, stop), CancellationToken.None),
            Task.Run(() => FollowDataAsync(source, stop), CancellationToken.None)
        );
    }

    internal string Summary =>
        $"subscribers saw {_events.Commits} commits over {_connections} HTTP connections and "
        + $"{_data.Commits} over ADO.NET";

    public void Dispose()
    {
        _stop.Cancel();
        _stop.Dispose();
    }

    /// <summary>Compares both copies with the database, once no client is writing.</summary>
    /// <returns>The first difference; null if there is none.</returns>
    internal async Task<string?> CompareAsync(IDatabase database)
    {
        if (_running.IsFaulted)
        {
            await _running;
        }

        foreach ((string table, string columns) in ChangeCopy.Tables)
        {
            Answer rows = await database.ReadAsync(ChangeCopy.Query(table, columns));
            foreach (ChangeCopy copy in (ChangeCopy[])[_events, _data])
            {
                if (
                    rows.Outcome != Operation.Ok
                    || !copy.RowsOf(table).SequenceEqual(rows.Values, StringComparer.Ordinal)
                )
                {
                    return $"the {copy.Name} subscriber's copy of {table} differs from the database. {rows.Why}";
                }
            }
        }

        return _events.Commits == _data.Commits ? null : Summary;
    }

    private static string? Join(IReadOnlyList<SqlValue>? row) =>
        row is null
            ? null
            : string.Join(
                '|',
                row.Select(static value => value.Kind == SqlValueKind.Text ? value.Text : value.ToString())
            );

    private static string? Join(JsonElement change, string name) =>
        change.TryGetProperty(name, out JsonElement row)
            ? string.Join('|', row.EnumerateObject().Select(static column => column.Value))
            : null;

    private async Task FollowDataAsync(GraftDataSource source, CancellationToken stop)
    {
        await using GraftDataSource owned = source;
        bool hasStarted = false;
        while (!stop.IsCancellationRequested)
        {
            try
            {
                await foreach (RowChange change in source.ReadChangesAsync(new ChangeStreamOptions { From = 0 }, stop))
                {
                    hasStarted = true;
                    if (change.Kind == RowChangeKind.Commit)
                    {
                        _data.Commit(change.Position, change.Count);
                    }
                    else
                    {
                        _data.Apply(
                            change.Position,
                            change.Table,
                            change.NewRowId ?? change.OldRowId,
                            Join(change.Before),
                            Join(change.After)
                        );
                    }
                }
            }
            catch (GraftSqlException) when (!hasStarted)
            {
                await Task.Delay(RetryPause, CancellationToken.None);
            }
            catch (Exception failure) when (failure is GraftSqlException or ChangeStreamException)
            {
                _data.Fail($"an error: {failure.Message}");
                return;
            }
            catch (OperationCanceledException) when (stop.IsCancellationRequested)
            {
                // The run has ended.
            }
        }
    }

    private async Task FollowEventsAsync(
        IReadOnlyList<Uri> nodes,
        HttpClient http,
        SeededRandom random,
        CancellationToken stop
    )
    {
        using HttpClient owned = http;
        while (!stop.IsCancellationRequested)
        {
            try
            {
                await ReadEventsAsync(nodes[random.Next(0, nodes.Count - 1)], http, random, stop);
            }
            catch (Exception lost) when (lost is HttpRequestException or IOException or OperationCanceledException)
            {
                // Continue on another node.
            }

            await Task.Delay(RetryPause, CancellationToken.None);
        }
    }

    private async Task ReadEventsAsync(Uri node, HttpClient http, SeededRandom random, CancellationToken stop)
    {
        using var silence = CancellationTokenSource.CreateLinkedTokenSource(stop);
        silence.CancelAfter(SilenceMax);
        using var request = new HttpRequestMessage(HttpMethod.Get, new Uri(node, "api/v1/changes?from=0"));
        request.Headers.Add("Accept", "text/event-stream");
        request.Headers.TryAddWithoutValidation("Last-Event-ID", _lastEventId);
        using HttpResponseMessage response = await http.SendAsync(
            request,
            HttpCompletionOption.ResponseHeadersRead,
            silence.Token
        );
        if (response.StatusCode != HttpStatusCode.OK)
        {
            // A browser would never reconnect.
            _events.Fail(
                $"status {(int)response.StatusCode}: {await response.Content.ReadAsStringAsync(silence.Token)}"
            );
            return;
        }

        _connections++;
        await using Stream body = await response.Content.ReadAsStreamAsync(silence.Token);
        await foreach (SseItem<string> item in SseParser.Create(body).EnumerateAsync(silence.Token))
        {
            silence.CancelAfter(SilenceMax);
            _lastEventId = item.EventId ?? _lastEventId;
            if (item.EventType == SseParser.EventTypeDefault)
            {
                Apply(JsonElement.Parse(item.Data));
            }

            if (item.EventId is not null && random.Chance(MovesPerThousandEvents))
            {
                return;
            }
        }
    }

    private void Apply(JsonElement change)
    {
        long position = change.GetProperty("position").GetInt64();
        if (change.GetProperty("op").ValueEquals("commit"))
        {
            _events.Commit(position, change.GetProperty("changes").GetInt64());
            return;
        }

        _events.Apply(
            position,
            change.TryGetProperty("table", out JsonElement table) ? table.GetString() : null,
            change.TryGetProperty("rowid", out JsonElement rowId) ? rowId.GetInt64() : null,
            Join(change, "before"),
            Join(change, "after")
        );
    }
}
