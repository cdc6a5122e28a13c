using System.Text.Json.Nodes;
using Graft.Storage;

namespace Graft.Cli.Tests;

/// <summary>Something that an operator or a client does, and how to predict its success from Graft's report.</summary>
internal sealed record Experiment(Func<FaultCluster, Task<bool>> Predict, Func<FaultCluster, Task<bool>> Try)
{
    private const string Query = "/db/query?q=SELECT+a+FROM+t";

    internal static readonly Experiment Write = new(
        static cluster =>
            HasNoneAsync(cluster, ["status"], static each =>
                $"{each["id"]}" is "no-quorum" or "no-leader" or "unwritable"
            ),
        WriteAsync
    );

    /// <summary>Restores the oldest and the newest point with the node's key file.</summary>
    internal static readonly Experiment RestoreArchive = new(IsOk("restore"), static cluster =>
        RestoreAsync(cluster, ["--archive-key", cluster.PathOf("archive-key")])
    );

    /// <summary>Stores the current state in the archive.</summary>
    internal static readonly Experiment UploadSnapshot = new(IsOk("restore"), static async cluster =>
        (await cluster.RunAsync("archive", "snapshot")).Code == 0
    );

    /// <summary>Restores the oldest and newest point with only the options that <c>graft doctor</c> prints.</summary>
    internal static readonly Experiment RestoreAsAdvised = new(IsOk("restore"), static async cluster =>
    {
        string[] words = (await cluster.RunAsync("doctor")).Output.Split(
            [' ', '\n', '.'],
            StringSplitOptions.RemoveEmptyEntries
        );
        return await RestoreAsync(
            cluster,
            [
                .. words.SelectMany<string, string>(
                    (word, i) =>
                        word switch
                        {
                            "--cluster-id" => [word, words[i + 1]],
                            "--archive-key" => [word, cluster.PathOf("archive-key")],
                            "--allow-unencrypted" => [word],
                            _ => [],
                        }
                ),
            ]
        );
    });

    internal static readonly Experiment RestoreBackup = new(IsOk("restore"), static async cluster =>
        (await cluster.RunAsync("restore", cluster.PathOf("backups/copy.db"), "--no-safety-copy", "--yes")).Code == 0
    );

    internal static readonly Experiment RejectAnonymous = new(IsOk("access"), static async cluster =>
        await cluster.GetAsync("/api/v1/cluster", null) is null
    );

    internal static readonly Experiment RejectPlaintext = new(IsOk("access"), static async cluster =>
        await cluster.GetAsync("/livez", null, daysLater: null) is null
    );

    internal static readonly Experiment ConnectNextWeek = new(IsOk("access"), static async cluster =>
        await cluster.GetAsync("/livez", null, daysLater: 7) is not null
    );

    internal static readonly Experiment UseToken = new(IsOk("access"), static async cluster =>
        await cluster.GetAsync(Query, cluster.Read("token")) is not null
    );

    /// <summary>Stops a node, writes without it if there are others, starts it, and reads through it.</summary>
    internal static Experiment Restart(int node) =>
        new(
            async cluster =>
                cluster.Size > 1
                    ? (await cluster.RunAsync("status", "--can-restart", $"n{node}")).Code == 0
                    // The only node can never be spared, so the question is whether it would start again.
                    : await HasNoneAsync(cluster, ["status", "--can-restart", $"n{node}"], static each =>
                        $"{each["question"]}" == "restart" && $"{each["id"]}" != "restart"
                    ),
            async cluster =>
            {
                await cluster.StopAsync(node);
                if (cluster.Size > 1 && !await WriteAsync(cluster))
                {
                    return false;
                }

                try
                {
                    await cluster.StartAsync(node);
                }
                catch (Exception failure)
                    when (failure
                            is IOException
                                or ArgumentException
                                or GraftException
                                or StorageRefusedException
                                or FailureException
                    )
                {
                    return false;
                }

                string? rows = await cluster.GetAsync(
                    $"{Query}&timeout={(long)cluster.Timeout.TotalSeconds * 2}s",
                    cluster.Token,
                    node: node
                );
                return rows?.Contains("\"columns\"", StringComparison.Ordinal) == true;
            }
        );

    /// <summary>Runs a command, and returns its exit code and conditions. The latter are null after an error.</summary>
    internal static async Task<(int Code, JsonNode[]? Conditions)> ListAsync(
        FaultCluster cluster,
        params string[] command
    )
    {
        (int code, string output) = await cluster.RunAsync([.. command, "--json"]);
        return (
            code,
            output.Length == 0 ? null : JsonNode.Parse(output)!["conditions"]?.AsArray().OfType<JsonNode>().ToArray()
        );
    }

    private static async Task<bool> RestoreAsync(FaultCluster cluster, string[] options)
    {
        string[] restore = ["restore", cluster.PathOf("archive"), .. options];
        string first = cluster.Read("first-write");
        return (await cluster.RunAsync([.. restore, "--to", NewPath(), "--before", first])).Code == 0
            && (await cluster.RunAsync([.. restore, "--to", NewPath()])).Code == 0;

        string NewPath() => cluster.PathOf(Path.GetRandomFileName());
    }

    private static async Task<bool> WriteAsync(FaultCluster cluster) =>
        (await cluster.RunAsync("command", "INSERT INTO t VALUES (randomblob(100000))")).Code == 0;

    private static Func<FaultCluster, Task<bool>> IsOk(string question) =>
        cluster => HasNoneAsync(cluster, ["doctor"], each => $"{each["question"]}" == question);

    private static async Task<bool> HasNoneAsync(
        FaultCluster cluster,
        string[] command,
        Func<JsonNode, bool> isObstacle
    ) => (await ListAsync(cluster, command)).Conditions?.Any(isObstacle) == false;
}
