using System.Text;
using Graft.Network;
using Graft.Storage;

namespace Graft.Server;

/// <summary>Decides how a node without data comes to its cluster, and notes it in the data directory until the node belongs to it.</summary>
/// <remarks>
/// A first start may be cut short. The next one goes on with what was decided and decides nothing anew: a node that was about to join must not found, and one that was about to
/// found can't be let in by anybody.
/// </remarks>
internal sealed class FirstStart(IDisk disk)
{
    private const string File = "first-start";
    private const string Founding = "found";
    private const string Refused = "refused";
    private const int BytesMax = 64 << 10;

    /// <summary>No node has its data here yet.</summary>
    internal bool IsNew => !disk.FileExists("identity") && disk.ListFiles("log").Count == 0;

    /// <summary>A member of a cluster was looking for this node when it was about to found another one.</summary>
    internal bool WasRefused => Read() == Refused;

    /// <summary>Notes that there is a cluster which has this node's address. From then on no start founds another one, whether its members can be heard or not.</summary>
    internal void Refuse() => Write(Refused);

    /// <summary>Waits for a cluster if there is no data, and says in the node's options what came of it.</summary>
    /// <param name="room">Where to wait.</param>
    /// <param name="node">The options: whom it may join, and whether it may found.</param>
    /// <param name="beforeJoin">Asked before the node joins a cluster, which it hasn't written anything of yet.</param>
    /// <param name="cancellation">Gives up.</param>
    /// <exception cref="DiskException">The data directory can't be read or written.</exception>
    internal async Task DecideAsync(WaitingRoom room, NodeOptions node, Func<NodeAddress, CancellationToken, Task>? beforeJoin, CancellationToken cancellation)
    {
        if (!IsNew)
        {
            GoOn(node);
            return;
        }

        if (node.Found && node.Join.Count == 0)
        {
            // One node, and the word to found: there is nobody to ask. What an earlier start was about, and never began, is over.
            End();
            return;
        }

        NodeAddress? member = await room.WaitAsync(cancellation);
        if (member is { } address)
        {
            await (beforeJoin?.Invoke(address, cancellation) ?? Task.CompletedTask);
            NodeAddress[] others = [.. node.Join.Where(each => each != address)];
            node.Join.Clear();
            node.Join.Add(address);
            Array.ForEach(others, node.Join.Add);
        }
        else
        {
            node.Join.Clear();
        }

        node.Found = member is null;
        Write(node.Found ? Founding : string.Join('\n', node.Join));
    }

    /// <summary>The node belongs to its cluster: from here on its log says so.</summary>
    internal void End()
    {
        if (disk.FileExists(File))
        {
            disk.Delete(File);
            disk.FlushDirectory("");
        }
    }

    private void GoOn(NodeOptions node)
    {
        string noted = Read();
        if (noted == Founding)
        {
            node.Found = true;
            node.Join.Clear();
            return;
        }

        foreach (string line in noted.Split('\n'))
        {
            if (NodeAddress.TryParse(line, out NodeAddress address, out _) && !node.Join.Contains(address))
            {
                node.Join.Add(address);
            }
        }

        node.Found &= node.Join.Count == 0;
    }

    private string Read() => Encoding.UTF8.GetString(disk.ReadIfThere(File, BytesMax));

    private void Write(string text)
    {
        const string New = $"{File}.new";
        disk.CreateDirectory("");
        disk.WriteAnew(New, Encoding.UTF8.GetBytes(text));
        disk.Rename(New, File);
        disk.FlushDirectory("");
    }
}
