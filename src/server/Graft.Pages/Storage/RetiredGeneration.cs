namespace Graft.Pages;

/// <summary>A generation that was replaced or deleted. Its files remain while an older version is pinned.</summary>
/// <param name="Generation">The generation.</param>
/// <param name="Version">The first version that doesn't contain the generation.</param>
/// <param name="PageCount">The number of pages in the version before.</param>
/// <param name="SetAside">Whether to keep the file for diagnosis.</param>
internal sealed record RetiredGeneration(Generation Generation, long Version, uint PageCount, bool SetAside);
