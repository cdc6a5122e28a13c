using System.Text.Json;
using Graft.Grpc;
using Graft.Testing;

namespace Graft.EndToEnd.Tests;

/// <summary>
/// Applications call a cluster over gRPC while the leader is killed, and each word is counted exactly once.
/// </summary>
[Trait("Tier", "All")]
public sealed class WordsExampleTests : IDisposable
{
    private readonly CancellationTokenSource _bound = HangLimit.Start();

    private readonly string _directory = Directory.CreateTempSubdirectory("graft-words-").FullName;

    private CancellationToken Bound => _bound.Token;

    [Fact]
    public async Task The_example_keeps_working_when_a_node_is_killed()
    {
        await using WordNodes nodes = await WordNodes.StartAsync(Bound);

        string before = await SayAsync(["raft", "is", "understandable"], nodes);
        await nodes.KillLeaderAsync();
        string after = await SayAsync(["still"], nodes);

        Assert.Equal("3 words, the longest: understandable raft is", before);
        Assert.Equal("4 words, the longest: understandable still raft", after);
    }

    /// <summary>The client uses only the <c>.proto</c> file and relies on the gRPC library's retries.</summary>
    [Fact]
    [Trait("Needs", "GrpcJs")]
    public async Task A_program_for_nodejs_counts_each_word_once_although_the_leader_is_killed()
    {
        var program = new NpmProject(_directory);
        program.CopyFrom("GrpcJs");
        await using WordNodes nodes = await WordNodes.StartAsync(Bound);
        string proto = Path.Join(SourceTree.Root, "src/library/Graft.Grpc/Protos/graft/v1/graft.proto");
        using var watcher = new GraftGrpcClient(
            new GraftGrpcClientOptions { Addresses = { nodes.Served[1] }, AttemptTimeout = HangLimit.Duration }
        );

        Task<(int Code, string Said)> run = program.RunAsync(
            "node",
            ["check.mjs", proto, HangLimit.Argument, .. nodes.Served.Select(static node => node.Authority)],
            Bound
        );
        await Poll.UntilAsync(async () => run.IsCompleted || await CountAsync(watcher) >= 60);

        await nodes.KillLeaderAsync();
        await File.WriteAllTextAsync(Path.Join(_directory, "lost"), "", Bound);
        (int code, string said) = await run;

        Assert.True(code == 0, said);
        Assert.Contains($"All of it went: {await CountAsync(watcher) - 1} words", said, StringComparison.Ordinal);
    }

    public void Dispose()
    {
        _bound.Dispose();
        Directory.Delete(_directory, recursive: true);
    }

    private async Task<int> CountAsync(GraftGrpcClient client)
    {
        byte[] query = """{"words":0}"""u8.ToArray();
        QueryResult heard = await client.QueryAsync(query, default, HangLimit.Duration, Bound);
        return JsonDocument.Parse(heard.Answer).RootElement.GetProperty("count").GetInt32();
    }

    private async Task<string> SayAsync(string[] words, WordNodes nodes)
    {
        await using var caller = ExampleProcess.Start(
            "Words",
            ["say", .. words, .. nodes.Served.Select(static node => node.OriginalString)],
            ("Words_DefaultTimeout", HangLimit.Duration.ToString("c")),
            ("Words_AttemptTimeout", HangLimit.Duration.ToString("c"))
        );
        return await caller.AssertEndedAsync(0, Bound);
    }
}
