namespace Graft;

/// <summary>The result of comparing the digests reported so far for an entry.</summary>
internal enum DigestVerdict
{
    /// <summary>No digests differ, but some members have not reported yet.</summary>
    Open,

    /// <summary>Every member that has a state reported the same digest.</summary>
    Agree,

    /// <summary>The digests differ and no majority of voters agrees, so the correct state is unknown.</summary>
    Differ,

    /// <summary>A majority of voters agrees, and this node differs.</summary>
    OursIsWrong,

    /// <summary>A majority of voters agrees, and another node differs.</summary>
    AnothersIsWrong,
}
