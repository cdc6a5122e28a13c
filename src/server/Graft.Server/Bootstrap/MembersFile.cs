using System.Collections.Immutable;
using Graft.Consensus;
using Graft.Network;

namespace Graft.Server;

/// <summary>
/// The addresses of a cluster's members, stored in the file <c>members</c> in a node's data directory.
/// </summary>
/// <remarks>
/// <para>
/// The file protects a node in a sibling directory that has lost its data and is started with a command that
/// bootstraps: <c>graft start A -c A</c>. If a sibling directory belongs to a cluster with a member at A, that cluster
/// already exists, even if no member is running. So a cluster whose nodes share a machine, as on loopback, isn't
/// bootstrapped twice. A restarting node also reads its own file, to forward requests until it has started.
/// </para>
/// <code>
/// one line with the cluster id, then one line per member with the node id and address, this node first
/// </code>
/// </remarks>
/// <param name="Directory">The data directory.</param>
/// <param name="Cluster">The cluster of the directory's node.</param>
/// <param name="Members">
/// The id and address of each member with a known address, the directory's own node first.
/// </param>
internal sealed record MembersFile(
    string Directory,
    string Cluster,
    ImmutableArray<(string Node, NodeAddress Address)> Members
)
{
    private const string Name = "members";
    private const int BytesMax = 64 << 10;
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);

    private NodeAddress Own => Members[0].Address;

    /// <summary>Searches the sibling directories for a cluster that has a member at the given address.</summary>
    /// <param name="directory">An empty data directory.</param>
    /// <param name="address">The address of that directory's node.</param>
    /// <returns>
    /// Null if no such cluster is found, or if the data of the member at that address still exists, which means that
    /// this is a different node.
    /// </returns>
    internal static MembersFile? FindCluster(string directory, NodeAddress address)
    {
        MembersFile[] siblings = ReadSiblings(Path.TrimEndingDirectorySeparator(Path.GetFullPath(directory)));
        return Array.Find(siblings, file =>
            file.Members.Any(member => member.Address == address)
            && !Array.Exists(siblings, sibling => sibling.Own == address && sibling.Cluster == file.Cluster)
        );
    }

    /// <summary>Rewrites the file periodically, and once more at shutdown in case the node was removed.</summary>
    internal static async Task KeepAsync(ClusterView cluster, TimeProvider time, CancellationToken stopping)
    {
        using var timer = new PeriodicTimer(Interval, time);
        try
        {
            while (await timer.WaitForNextTickAsync(stopping))
            {
                await WriteAsync(cluster);
            }
        }
        catch (OperationCanceledException)
        {
            await WriteAsync(cluster);
        }
    }

    /// <summary>
    /// Writes the members' current addresses, or deletes the file if this node has left the cluster.
    /// </summary>
    internal static async Task WriteAsync(ClusterView cluster)
    {
        if (cluster.Options.DataDirectory is not { } directory)
        {
            return;
        }

        GroupStatus status = await cluster.Group.StatusAsync();
        if (cluster.Node.Removed.IsCompleted || !status.Membership.Contains(cluster.Node.Id))
        {
            Write(directory, null);
            return;
        }

        // A node that was started alone may not know the others' addresses yet, so fall back to the existing file.
        MembersFile? before = Read(directory);
        List<string> lines = [cluster.Node.Cluster.ToString()];
        foreach (Member member in status.Membership.Members.ToArray().OrderBy(each => each.Id != cluster.Node.Id))
        {
            if ((cluster.Find(status, member.Id) ?? before?.Find(member.Id.ToString())) is { } address)
            {
                lines.Add($"{member.Id} {address}");
            }
        }

        Write(directory, string.Join('\n', [.. lines, ""]));
    }

    private NodeAddress? Find(string node)
    {
        (string Node, NodeAddress Address) found = Members.FirstOrDefault(member => member.Node == node);
        return found.Node is null ? null : found.Address;
    }

    private static void Write(string directory, string? text)
    {
        string path = Path.Combine(directory, Name);
        try
        {
            if (text is null)
            {
                File.Delete(path);
            }
            else if (!File.Exists(path) || File.ReadAllText(path) != text)
            {
                File.WriteAllText($"{path}.new", text);
                File.Move($"{path}.new", path, overwrite: true);
            }
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            // The file is only a hint, so ignore the error. The next update tries again.
        }
    }

    private static MembersFile[] ReadSiblings(string directory)
    {
        try
        {
            return Path.GetDirectoryName(directory) is not { } parent
                ? []
                :
                [
                    .. System
                        .IO.Directory.EnumerateDirectories(parent)
                        .Where(each => each != directory)
                        .Select(Read)
                        .OfType<MembersFile>(),
                ];
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            return [];
        }
    }

    // The file is untrusted. Reject pipes, which have no length and would block forever, and symbolic links, which can
    // point anywhere.
    internal static MembersFile? Read(string directory)
    {
        try
        {
            var file = new FileInfo(Path.Combine(directory, Name));
            if (!file.Exists || file.Length is 0 or > BytesMax || file.LinkTarget is not null)
            {
                return null;
            }

            string[] lines = File.ReadAllText(file.FullName).Split('\n', StringSplitOptions.RemoveEmptyEntries);
            (string, NodeAddress)[] members = [.. lines.Skip(1).Select(ReadMember).OfType<(string, NodeAddress)>()];
            bool isValid = members.Length > 0 && members.Length == lines.Length - 1 && IsId(lines[0], 'c');
            return isValid ? new MembersFile(directory, lines[0], [.. members]) : null;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    private static (string Node, NodeAddress Address)? ReadMember(string line) =>
        line.Split(' ') is [var node, var text]
        && IsId(node, 'n')
        && NodeAddress.TryParse(text, out NodeAddress address, out _)
            ? (node, address)
            : null;

    private static bool IsId(string text, char kind) =>
        text.Length > 1 && text[0] == kind && text.Skip(1).All(char.IsAsciiHexDigit);
}
