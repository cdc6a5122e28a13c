namespace Graft.Network;

/// <summary>Whose uploads a node has read back to verify the newest restore point. Sent in vitals.</summary>
internal enum ArchiveReadBack
{
    /// <summary>The node has verified no restore point.</summary>
    None = 0,

    /// <summary>Only its own uploads, which doesn't show that any other machine can read them.</summary>
    Own = 1,

    /// <summary>Both its own uploads and those of other nodes.</summary>
    Mixed = 2,

    /// <summary>Only the uploads of other nodes, or its own if no other member has data.</summary>
    Sufficient = 3,
}
