using System.Globalization;
using System.Text;
using Graft.Network;
using Graft.NodeProcess;
using Graft.Testing;

namespace Graft.EndToEnd.Tests;

/// <summary>
/// A committed command crashes every process that applies it, and the test restarts them as systemd would.
/// </summary>
[Trait("Tier", "All")]
public sealed class CrashLoopTests
{
    private const int Nodes = 3;
    private const ulong Client = 1;

    // Without a leader there is no response, so use a short timeout and retry.
    private static readonly TimeSpan Patience = TimeSpan.FromMilliseconds(500);

    [Fact]
    public async Task Nodes_stay_up_after_four_crashes_and_resume_once_the_entry_is_skipped()
    {
        using CancellationTokenSource bound = HangLimit.Start();
        await using ProcessCluster cluster = await ProcessCluster.StartAsync([], bound.Token);
        await using var connections = new NodeConnections(cluster.Addresses);
        var caller = new NodeCaller(connections, 0);
        CallEnd written = await caller.WriteAsync(Command(number: 1, register: 5), HangLimit.Duration, bound.Token);
        Assert.Equal(CallOutcome.Done, written.Outcome);
        await caller.WriteAsync(Command(number: 2, LedgerCommand.Lethal), HangLimit.Duration, bound.Token);

        int[] crashes = new int[Nodes];
        ulong entry = 0;
        for (int held = 0; held < Nodes; )
        {
            held = 0;
            for (int node = 0; node < Nodes; node++)
            {
                if (cluster.HasEnded(node))
                {
                    Assert.True(++crashes[node] <= 4, $"Node {node} has crashed {crashes[node]} times.");
                    await cluster.ReviveAsync(node, bound.Token);
                }
                else if (
                    await AskAsync(cluster, node, ReadConsistency.Linearizable, bound.Token)
                        is { Outcome: not CallOutcome.Done } refused
                    && refused.Text.Contains(
                        "The process crashed on every attempt to apply this entry",
                        StringComparison.Ordinal
                    )
                )
                {
                    held++;
                    entry = ulong.Parse(
                        refused.Text.Split(" at entry ")[1].Split('.')[0],
                        CultureInfo.InvariantCulture
                    );
                }
            }
        }

        // Crash tracking does not cover the first process.
        Assert.Equal([4, 4, 4], crashes);
        for (int node = 0; node < Nodes; node++)
        {
            QueryResult report;
            CallEnd read;
            do
            {
                read = await AskAsync(cluster, node, ReadConsistency.Local, bound.Token);
            } while (!ReadReply.TryRead(read.Body, out report));

            Assert.StartsWith("applied 1 ", Encoding.UTF8.GetString(report.Answer.Span), StringComparison.Ordinal);
        }

        CallEnd skipped = await caller.WriteAsync(
            new WriteCall(WriteForm.SkipEntry, default, BitConverter.GetBytes(entry)),
            HangLimit.Duration,
            bound.Token
        );
        Assert.True(skipped.Outcome == CallOutcome.Done, skipped.Text);
        written = await caller.WriteAsync(Command(number: 3, register: 6), HangLimit.Duration, bound.Token);
        Assert.True(written.Outcome == CallOutcome.Done, written.Text);
        for (int node = 0; node < Nodes; node++)
        {
            Assert.StartsWith("applied 2 ", await cluster.ReportAsync(node, bound.Token), StringComparison.Ordinal);
        }

        cluster.AssertAlive();
    }

    private static WriteCall Command(ulong number, ulong register) =>
        new(WriteForm.Command, default, LedgerCommand.Encode(Client, number, register, LedgerCommand.HeadBytes));

    private static async Task<CallEnd> AskAsync(
        ProcessCluster cluster,
        int node,
        ReadConsistency consistency,
        CancellationToken cancellation
    )
    {
        await using var connections = new NodeConnections([cluster.Addresses[node]]);
        return await new NodeCaller(connections, 0).ReadAsync(consistency, LedgerQuery.Report, Patience, cancellation);
    }
}
