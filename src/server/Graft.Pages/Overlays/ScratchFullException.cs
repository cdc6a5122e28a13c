namespace Graft.Pages;

/// <summary>Thrown when a scratch file can't grow. This is not a fault, and the earlier contents are intact.</summary>
internal sealed class ScratchFullException()
    : IOException("There is not enough disk space for the uncommitted changes. Change fewer rows at a time.");
