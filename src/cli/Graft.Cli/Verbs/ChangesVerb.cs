using System.CommandLine;
using System.Globalization;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary><c>graft changes</c>: streams row changes.</summary>
internal static class ChangesVerb
{
    private static readonly TimeSpan HeartbeatInterval = TimeSpan.FromSeconds(5);

    internal static Option<string[]> TableOption() =>
        new("--table") { Description = "Include only this table's changes; may be repeated", HelpName = "name" };

    /// <summary>Parses the value of <c>--from</c>. Returns null for <c>now</c> or no value.</summary>
    internal static long? ReadPosition(string? text) =>
        text is null or "now" ? null
        : long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out long position) ? position
        : throw Failure.Usage($"--from: expected the position of a commit, 0 or now, found '{text}'");

    internal static GraftVerb Build(VerbBuilder verbs)
    {
        Option<string[]> table = TableOption();
        var from = new Option<string?>("--from")
        {
            Description = "Start after this position (default now). Specify 0 to start at the oldest retained change",
            HelpName = "position",
        };
        var rows = new Option<bool>("--rows")
        {
            Description = "Print all existing rows before streaming changes, unless you resume with --from",
        };
        var verb = new GraftVerb("changes", "Stream inserted, updated and deleted rows", VerbGroup.Machine)
        {
            Options = { table, from, rows },
            Examples = ["graft changes --table orders", "graft changes --rows --json", "graft changes --from 0"],
            Remarks =
            [
                "To enable the stream of row changes, first run graft configuration set",
                "changes=on. In the output, each transaction ends with a commit line that",
                "contains the transaction's position in the stream. To resume the stream later",
                "from any node, pass the last position that you received to --from. If the",
                "connected node fails, graft changes switches to another node without skipping or",
                "repeating any change. With --rows, graft changes prints all rows again whenever",
                "they are replaced in bulk, for example by a restore. The command runs until you",
                "press Ctrl+C, or until --timeout expires if you set that flag. See graft help",
                "row-changes.",
            ],
        };
        return verbs.Calling(verb, (run, connection, cancellation) =>
        {
            var options = new ChangeStreamOptions
            {
                From = ReadPosition(run.Typed.GetValue(from)),
                Tables = run.Typed.GetValue(table) ?? [],
                IncludeRows = run.Typed.GetValue(rows),
            };
            return run.Format is OutputFormat.Csv or OutputFormat.Sheet
                ? throw Failure.Usage("graft changes prints text or JSON, because its rows have different columns")
                : RunAsync(run, connection, options, cancellation);
        });
    }

    private static async Task<int> RunAsync(
        Invocation run,
        Connection connection,
        ChangeStreamOptions options,
        CancellationToken cancellation
    )
    {
        // A state machine other than SQLite must never receive the query.
        await ClusterChangeRetention.FindLeaderAsync(run, connection, cancellation);
        using var end = new FollowCancellation(run, cancellation);
        try
        {
            await FollowAsync(run, connection, options, end);
        }
        catch (OperationCanceledException) when (end.Token.IsCancellationRequested)
        {
            // Ctrl+C, or the timeout has expired.
        }
        catch (ChangeStreamException refused)
        {
            throw new FailureException(
                new Failure(
                    refused.Error == ChangeStreamError.Forbidden ? FailureCode.Auth : FailureCode.Refused,
                    refused.Message
                )
                {
                    IsRetryable = refused.Error == ChangeStreamError.TooManyCopies,
                }
            );
        }
        catch (GraftException failed)
            when (FailureMap.Of(failed, CallKind.Read, run.Seeds, run.Timeout, null) is { } failure)
        {
            throw new FailureException(failure);
        }

        return end.Code();
    }

    private static async Task FollowAsync(
        Invocation run,
        Connection connection,
        ChangeStreamOptions options,
        FollowCancellation end
    )
    {
        TimeProvider time = run.Terminal.Time;
        var changes = new RemoteChanges(connection.Client.QueryAsync, time)
        {
            StartTimeout = run.Timeout,
            OnInterrupted = _ => run.Inform("the stream was interrupted; reconnecting"),
        };
        (long? printed, long printedAt, bool isInTransaction) = (options.From, time.GetTimestamp(), false);
        await foreach ((IReadOnlyList<RowChange> page, long? position) in changes.ReadAsync(options, end.Token))
        {
            if (!end.HasResponse && options is { From: null, IncludeRows: false })
            {
                run.Inform(
                    string.Create(CultureInfo.InvariantCulture, $"waiting for changes after position {position}")
                );
            }

            end.HasResponse = true;
            if (page.Count > 0)
            {
                await run.Terminal.PrintDataAsync(
                    string.Concat(
                        page.Select(change => run.IsJson ? RowChangeText.Json(change) : RowChangeText.Line(change))
                    )
                );
                (printed, printedAt) = (page[^1].Position, time.GetTimestamp());
                isInTransaction = page[^1].Kind != RowChangeKind.Commit;
            }
            else if (
                run.IsJson
                && !isInTransaction
                && position > (printed ??= position)
                && time.GetElapsedTime(printedAt) >= HeartbeatInterval
            )
            {
                // A script that follows a quiet table needs a position that the retention hasn't overtaken.
                await run.Terminal.PrintDataAsync(RowChangeText.HeartbeatJson(position.Value));
                (printed, printedAt) = (position, time.GetTimestamp());
            }
        }
    }
}
