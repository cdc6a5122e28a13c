namespace Graft.Pages;

/// <summary>A file after a set of changes, together with the file before the changes.</summary>
internal interface IPageChanges : IPageSource
{
    /// <summary>The file before the changes.</summary>
    IPageSource Before { get; }

    /// <summary>An upper bound on the number of pages that <see cref="NextChanged"/> returns.</summary>
    long ChangedCount { get; }

    /// <summary>
    /// Returns the first page after the given page that may have changed, or zero if there is none. A page beyond the
    /// end of <see cref="Before"/> is unchanged if the page consists of zeros.
    /// </summary>
    uint NextChanged(uint page);
}
