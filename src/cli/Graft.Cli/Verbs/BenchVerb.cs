using System.CommandLine;
using System.Globalization;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary><c>graft bench</c>: runs a workload and reports throughput, latency and errors.</summary>
internal static class BenchVerb
{
    private const int ClientsMax = 10_000;
    private const int RowBytesMax = 1 << 19;
    private const string SqlPrefix = "sql:";

    private static readonly TimeSpan ReportInterval = TimeSpan.FromSeconds(5);
    private static readonly string[] Kinds = ["write", "read", "mixed"];

    internal static GraftVerb Build(VerbBuilder verbs)
    {
        var workload = new Option<string?>("--workload")
        {
            Description = "write (default), read, mixed (nine reads for each write), or sql:FILE",
            HelpName = "kind",
        };
        workload.CompletionSources.Add(Kinds);
        var clients = new Option<int?>("--clients")
        {
            Description = "Number of concurrent clients (default 16)",
            HelpName = "count",
        };
        var duration = new Option<string?>("--duration")
        {
            Description = "How long to run the benchmark (default 10s)",
            HelpName = "time",
        };
        var size = new Option<int?>("--size")
        {
            Description = "Bytes of text per row (default 128)",
            HelpName = "bytes",
        };
        var rate = new Option<double?>("--rate")
        {
            Description = "Total requests per second across all clients (default: unlimited)",
            HelpName = "count",
        };
        var dryRun = new Option<bool>("--dry-run") { Description = "Print the plan without running the benchmark" };
        var verb = new GraftVerb("bench", "Measure the cluster's throughput and latency", VerbGroup.Safety)
        {
            Options = { workload, clients, duration, size, rate, dryRun },
            Examples =
            [
                "graft bench --clients 32 --duration 10s",
                "graft bench --workload mixed --rate 500",
                "graft bench --workload sql:report.sql",
            ],
            Remarks =
            [
                $"The command writes rows to the table {BenchLoad.Table}, counts the rows at the end,",
                "and drops the table. The exit code is 8 if the table lacks a row whose write the",
                "cluster acknowledged. With --workload sql:FILE, the command runs your SQL",
                "instead, and any changes that the SQL makes remain in the database.",
            ],
        };
        return verbs.Calling(verb, async (run, connection, cancellation) =>
        {
            string kind = run.Typed.GetValue(workload) ?? "write";
            bool isSql = kind.StartsWith(SqlPrefix, StringComparison.Ordinal);
            var load = new BenchLoad
            {
                Kind =
                    isSql || Kinds.Contains(kind)
                        ? kind
                        : throw Failure.Usage(
                            $"--workload: expected {string.Join(", ", Kinds)} or {SqlPrefix}FILE, found '{kind}'"
                        ),
                Clients = Within(run.Typed.GetValue(clients) ?? 16, ClientsMax, "--clients"),
                RowBytes = Within(run.Typed.GetValue(size) ?? 128, RowBytesMax, "--size"),
                Duration = Invocation.ReadDuration(run.Typed.GetValue(duration) ?? "10s", "--duration"),
                Rate = run.Typed.GetValue(rate) is <= 0 or > 1e9
                    ? throw Failure.Usage("--rate: must be greater than 0 and at most 1,000,000,000")
                    : run.Typed.GetValue(rate),
                Sql = isSql ? await SqlInput.ReadFileAsync(run, kind[SqlPrefix.Length..], cancellation) : null,
            };
            if (run.Typed.GetValue(dryRun))
            {
                return await PrintPlanAsync(run, load);
            }

            return await RunAsync(run, connection, load, cancellation);
        });
    }

    internal static string Describe(BenchLoad load) =>
        $"{load.Kind}, {Words.Count(load.Clients, "client")}, "
        + (load.HasTable ? $"{load.RowBytes} B rows, " : "")
        + $"{Durations.Format(load.Duration)}"
        + (load.Rate is { } rate ? string.Create(CultureInfo.InvariantCulture, $", {rate:0.###} requests/s") : "");

    internal static string Report(BenchTally tally, TimeSpan elapsed)
    {
        Histogram latency = tally.Latency;
        return string.Create(
                CultureInfo.InvariantCulture,
                $"calls     {Words.Number(tally.Done)}   {tally.Done / elapsed.TotalSeconds:N0}/s   rejected "
                    + $"{Words.Number(tally.Rejected)}   unknown {Words.Number(tally.Unknown)}\n"
                    + $"latency   p50 {Histogram.Show(latency.At(0.5))}   p90 {Histogram.Show(latency.At(0.9))}   "
                    + $"p99 {Histogram.Show(latency.At(0.99))}   p99.9 {Histogram.Show(latency.At(0.999))}   max "
                    + $"{Histogram.Show(latency.Max)}\n"
            ) + latency.Draw();
    }

    private static int Within(int value, int max, string flag) =>
        value >= 1 && value <= max
            ? value
            : throw Failure.Usage($"{flag}: expected 1 to {Words.Number((long)max)}, found {value}");

    private static async Task<int> PrintPlanAsync(Invocation run, BenchLoad load)
    {
        string changes = load.HasTable
            ? $"create the table {BenchLoad.Table}, and drop it at the end"
            : "run the statements in the file, and keep their changes";
        if (run.IsJson)
        {
            await run.Terminal.PrintAsync(JsonText.OfKind("BenchPlan", json =>
                {
                    json.WriteString("load", Describe(load));
                    json.WriteString("changes", changes);
                }));
        }
        else
        {
            await run.Terminal.PrintAsync($"{Describe(load)}\nwould {changes}\nnothing was changed\n");
        }

        return 0;
    }

    private static async Task<int> RunAsync(
        Invocation run,
        Connection connection,
        BenchLoad load,
        CancellationToken cancellation
    )
    {
        if (load.HasTable)
        {
            await SetUpAsync(connection, load, cancellation);
        }

        var tally = new BenchTally();
        long began = run.Terminal.Time.GetTimestamp();
        long? found = null;
        TimeSpan elapsed;
        try
        {
            run.Inform($"{Describe(load)}, {run.Seeds}");
            await using (
                ITimer report = run.Terminal.Time.CreateTimer(
                    _ => run.Inform(Line(tally, run.Terminal.Time.GetElapsedTime(began))),
                    null,
                    ReportInterval,
                    ReportInterval
                )
            )
            {
                await load.RunAsync(connection.Client, tally, run.Terminal.Time, cancellation);
            }

            elapsed = run.Terminal.Time.GetElapsedTime(began);
            found = load.HasTable && load.Kind != "read" ? await CountAsync(connection) : null;
        }
        finally
        {
            if (load.HasTable)
            {
                // Drop the table even after Ctrl+C, because nothing else removes a leftover benchmark table.
                await SqlAsync(connection, $"DROP TABLE {BenchLoad.Table}", CancellationToken.None);
            }
        }

        if (tally.Done == 0 && tally.LastFailure is { } failure)
        {
            throw new FailureException(
                FailureMap.Of(failure, CallKind.Write, run.Seeds, run.Timeout, null)
                    ?? new Failure(FailureCode.Error, failure.Message)
            );
        }

        long acknowledged = tally.Written + (load.Kind == "mixed" ? BenchLoad.RowsToRead : 0);
        bool isMissing = found < acknowledged;
        await run.Terminal.PrintAsync(
            run.IsJson
                ? Json(load, tally, elapsed, found, isMissing)
                : Report(tally, elapsed)
                    + (
                        found is { } rows
                            ? $"rows      {Words.Number(acknowledged)} acknowledged, {Words.Number(rows)} "
                                + $"found{(isMissing ? ": ROWS WERE LOST" : "")}; the table was dropped\n"
                            : ""
                    )
        );
        return isMissing ? (int)FailureCode.Findings
            : cancellation.IsCancellationRequested ? (int)FailureCode.Interrupted
            : 0;
    }

    private static async Task SetUpAsync(Connection connection, BenchLoad load, CancellationToken cancellation)
    {
        try
        {
            await SqlAsync(connection, load.Setup, cancellation);
        }
        catch (FailureException failed)
            when (failed.Failure.Message.Contains("already exists", StringComparison.Ordinal))
        {
            throw new FailureException(
                new Failure(FailureCode.Refused, $"table {BenchLoad.Table} already exists")
                {
                    Facts = ["another graft bench is running, or was killed before it could drop the table"],
                    Outcome = Outcome.NotApplied,
                    Hints = [$"graft command \"DROP TABLE {BenchLoad.Table}\""],
                }
            );
        }
    }

    private static async Task SqlAsync(Connection connection, string sql, CancellationToken cancellation)
    {
        byte[] command = SqlWire.Encode(new SqlRequest([new SqlStatement(sql)]) { AllOrNothing = true });
        SqlAnswer response = await connection.CallAsync(
            CallKind.Write,
            async (client, cancel) =>
                StateMachineResponse.OfDatabase((await client.WriteAsync(command, default, cancel)).Answer),
            cancellation
        );
        if (response.FirstFailure is { } failure)
        {
            throw new FailureException(FailureMap.OfSql(failure, sql, Outcome.NotApplied));
        }
    }

    private static async Task<long> CountAsync(Connection connection)
    {
        byte[] query = SqlWire.Encode(new SqlQuery([new SqlStatement($"SELECT count(*) FROM {BenchLoad.Table}")]));
        SqlAnswer response = await connection.CallAsync(
            CallKind.Read,
            async (client, cancel) =>
                StateMachineResponse.OfDatabase((await client.QueryAsync(query, default, default, cancel)).Answer),
            CancellationToken.None
        );
        return ((SqlRows)response.Results[0])[0][0].Integer;
    }

    private static string Line(BenchTally tally, TimeSpan elapsed) =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"{elapsed.TotalSeconds, 4:0}s  {tally.Done / elapsed.TotalSeconds:N0}/s   p99 "
                + $"{Histogram.Show(tally.Latency.At(0.99))}   rejected {tally.Rejected}   unknown {tally.Unknown}"
        );

    private static string Json(BenchLoad load, BenchTally tally, TimeSpan elapsed, long? found, bool isMissing) =>
        JsonText.OfKind("BenchResult", json =>
        {
            json.WriteString("load", load.Kind);
            json.WriteNumber("clients", load.Clients);
            json.WriteNumber("seconds", Math.Round(elapsed.TotalSeconds, 3));
            json.WriteNumber("done", tally.Done);
            json.WriteNumber("rejected", tally.Rejected);
            json.WriteNumber("unknown", tally.Unknown);
            json.WriteNumber("perSecond", Math.Round(tally.Done / elapsed.TotalSeconds, 1));
            json.WriteStartObject("latencyMs");
            foreach (
                (string name, double part) in new[]
                {
                    ("p50", 0.5),
                    ("p90", 0.9),
                    ("p99", 0.99),
                    ("p999", 0.999),
                    ("max", 1.0),
                }
            )
            {
                json.WriteNumber(name, Math.Round(tally.Latency.At(part).TotalMilliseconds, 3));
            }

            json.WriteEndObject();
            if (found is { } rows)
            {
                json.WriteNumber("rowsFound", rows);
                json.WriteBoolean("rowsLost", isMissing);
            }
        });
}
