using System.IO.Compression;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using Graft.Network;
using Graft.Storage;

namespace Graft.Cli;

/// <summary>A support bundle: metrics and settings, without data, SQL or secrets.</summary>
internal sealed class SupportBundle(Redactor redactor)
{
    private static readonly JsonSerializerOptions Readable = new()
    {
        WriteIndented = true,
        NewLine = "\n",
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    };

    private readonly List<(string Name, string Text)> _files = [];

    internal IReadOnlyList<(string Name, string Text)> Files => _files;

    /// <summary>One line for each item that could not be collected.</summary>
    internal List<string> Missing { get; } = [];

    internal void Add(string name, string text) => _files.Add((name, redactor.Clean(text)));

    /// <summary>Adds each member's status and metrics.</summary>
    internal async Task AddMembersAsync(Invocation run, GroupInfo? seen, CancellationToken cancellation)
    {
        IEnumerable<(string Name, NodeAddress Address)> known = (seen?.Addresses ?? [])
            .Select(static row =>
                (
                    NodeAddress.Divide(row.Address).Name,
                    IsAddress: NodeAddress.TryParse(row.Address, out NodeAddress address, out _),
                    Address: address
                )
            )
            .Where(static row => row.IsAddress)
            .Select(static row => (row.Name.Length > 0 ? row.Name : row.Address.ToString(), row.Address));
        (string Name, NodeAddress Address)[] all =
        [
            .. known
                .Concat(run.Seeds.Addresses.Select(static seed => (seed.ToString(), seed)))
                .DistinctBy(static row => row.Item2),
        ];
        await Task.WhenAll(
            all.Select(async node =>
            {
                string folder =
                    "nodes/"
                    + node.Name.Replace(':', '-')
                        .Replace("[", "", StringComparison.Ordinal)
                        .Replace("]", "", StringComparison.Ordinal);
                foreach (
                    (string path, string file) in new[]
                    {
                        ("status", "status.json"),
                        ("api/v1/cluster", "cluster.json"),
                        ("metrics", "metrics.txt"),
                    }
                )
                {
                    try
                    {
                        string text = await NodeHttp.ReadTextAsync(run, node.Address, path, cancellation);
                        lock (_files)
                        {
                            Add($"{folder}/{file}", path == "status" ? WithoutFailures(text) : text);
                        }
                    }
                    catch (FailureException failed)
                    {
                        lock (_files)
                        {
                            Missing.Add($"{node.Name}: {redactor.Clean(failed.Failure.Message)}");
                        }

                        return;
                    }
                }
            })
        );
        _files.Sort(static (one, other) => string.CompareOrdinal(one.Name, other.Name));
    }

    /// <summary>Adds a summary of a data directory, without the contents of any entry.</summary>
    internal void AddDirectory(string directory)
    {
        (DirectoryListing identity, LogVerdict verdict) = DataDirectory.Read(directory, static disk =>
            (LogTools.Describe(disk), LogTools.Verify(disk))
        );
        string[] lines =
        [
            $"node      {identity.Node} of cluster {identity.Cluster}, identity {identity.Identity}, started "
                + $"{identity.Incarnation} times, last held by {identity.Holder}",
            $"log       {verdict.State.ToString().ToLowerInvariant()}: {Words.Count(verdict.Records, "record")} in "
                + $"{Words.Count(verdict.Segments, "segment")}, {Words.Bytes(verdict.Bytes)}",
            .. verdict.Groups.Select(static group =>
                $"entries   {group.Start.At.Index.Value + 1} - {group.Last.Index.Value}, last term "
                + $"{group.Last.Term.Value}; {group.HardState}"
            ),
            verdict.Explanation,
            .. verdict.Notes,
        ];
        Add(
            $"data/{Path.GetFileName(Path.GetFullPath(directory))}.txt",
            string.Join('\n', lines.Where(static line => line.Length > 0)) + "\n"
        );
    }

    internal async Task WriteAsync(string path)
    {
        var options = new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.Write };
        if (!OperatingSystem.IsWindows())
        {
            options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        }

        await using var file = new FileStream(path, options);
        await using var archive = new ZipArchive(file, ZipArchiveMode.Create);
        foreach ((string name, string text) in _files)
        {
            await using Stream entry = await archive.CreateEntry(name).OpenAsync();
            await entry.WriteAsync(Encoding.UTF8.GetBytes(text));
        }
    }

    // SQLite error messages can quote users' statements.
    private static string WithoutFailures(string status)
    {
        JsonNode? root = JsonNode.Parse(status);
        if (root?["http"]?["queue"]?["_default"] is JsonObject queue)
        {
            queue.Remove("failures");
        }

        return root?.ToJsonString(Readable) ?? "";
    }
}
