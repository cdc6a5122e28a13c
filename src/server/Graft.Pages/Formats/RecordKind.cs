namespace Graft.Pages;

/// <summary>The kinds of journal record. The values are part of the format.</summary>
internal enum RecordKind
{
    /// <summary>The first record of a segment: the link to the previous segment, the state, and all rows.</summary>
    Head = 1,

    /// <summary>Pages of the next commit, spilled early.</summary>
    Pages = 2,

    /// <summary>The remaining pages of a commit, the new state, and the changed rows.</summary>
    Commit = 3,
}
