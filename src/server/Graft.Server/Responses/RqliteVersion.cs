namespace Graft.Server;

/// <summary>The version of rqlite's API that a node reports.</summary>
internal static class RqliteVersion
{
    /// <summary>A header of every response. Drivers treat a response without it as a proxy's.</summary>
    internal const string Header = "X-RQLITE-VERSION";

    /// <summary>The version, which rqlite clients may check, with a Graft suffix.</summary>
    internal const string Text = "v10.2.7-graft";
}
