namespace Graft;

/// <summary>A group that waits while the <see cref="CallerResumer"/> resumes callers, to batch their writes.</summary>
internal interface IResumingGroup
{
    /// <summary>Whether the resumer has yet to call <see cref="EndResuming"/>. Guarded by the resumer's lock.</summary>
    bool IsWaitingForResumer { get; set; }

    /// <summary>Lets the group propose the writes that the resumed callers have made. Thread-safe.</summary>
    void EndResuming();
}
