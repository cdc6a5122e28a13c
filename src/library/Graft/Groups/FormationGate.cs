using System.Buffers.Binary;
using Graft.Consensus;
using Graft.Network;
using Graft.Storage;

namespace Graft;

/// <summary>
/// Keeps a new cluster from accepting commands until a majority of the expected voters have joined. Thread-safe.
/// </summary>
/// <remarks>
/// Only the bootstrapping node needs the gate. That node promotes no member until it can promote enough for the
/// majority, so no other node can lead a group that has too few voters (docs/internals/founding.md).
/// </remarks>
internal sealed class FormationGate
{
    private const string File = "expected-voters";
    private const int BytesMax = 64 << 10;

    private readonly IDisk _disk;
    private volatile int _expected;

    internal FormationGate(IDisk disk)
    {
        _disk = disk;
        if (BinaryPrimitives.TryReadInt32LittleEndian(disk.ReadIfExists(File, BytesMax), out int stored))
        {
            _expected = stored;
        }
    }

    /// <summary>Whether this node has bootstrapped a cluster in which a group may still have too few voters.</summary>
    internal bool IsForming => _expected > 0;

    /// <summary>The number of voters that every group needs, or zero once the cluster has formed.</summary>
    internal int VotersMin => _expected is > 0 and var expected ? new MajorityQuorum(expected).Size : 0;

    /// <summary>Stores the number of voters that a cluster expects. Call before bootstrapping the cluster.</summary>
    internal static void Expect(IDisk disk, int voters)
    {
        if (voters > 1)
        {
            byte[] content = new byte[sizeof(int)];
            BinaryPrimitives.WriteInt32LittleEndian(content, voters);
            disk.ReplaceRootFile(File, content);
        }
        else
        {
            disk.DeleteRootFile(File);
        }
    }

    internal bool Admits(Membership members) => members.IncomingVoters.Length >= VotersMin;

    /// <summary>Whether a group can get enough voters without the given number of nodes.</summary>
    internal bool CanFormWithout(int nodes) => _expected - nodes >= VotersMin;

    internal string Explain(GroupId group) =>
        $"{StableText.Forming}, and {group} accepts no writes until {VotersMin} of the {_expected} expected nodes are "
        + "voters. Start the other nodes, or check their logs.";

    /// <summary>Removes the requirement permanently, so that an operator can shrink the cluster later.</summary>
    /// <exception cref="DiskException">The file could not be deleted.</exception>
    internal void Open()
    {
        _disk.DeleteRootFile(File);
        _expected = 0;
    }
}
