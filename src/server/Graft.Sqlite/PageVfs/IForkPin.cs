using Graft.Pages;

namespace Graft.Sqlite;

/// <summary>A committed version of the database that stays readable until it is disposed or cancelled.</summary>
internal interface IForkPin : IDisposable
{
    IPageSource Pages { get; }

    /// <summary>Identifies the contents within one generation.</summary>
    long Version { get; }

    /// <summary>Whether the store no longer retains the version. Thread-safe, also after disposal.</summary>
    bool IsCancelled { get; }
}
