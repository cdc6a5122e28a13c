namespace Graft.Sqlite;

/// <summary>SQLite's pre-update hook (https://sqlite.org/c3ref/preupdate_blobwrite.html).</summary>
internal sealed unsafe class PreUpdateApi
{
    internal readonly delegate* unmanaged[Cdecl]<
        nint,
        delegate* unmanaged[Cdecl]<nint, nint, int, byte*, byte*, long, long, void>,
        nint,
        nint> Hook;

    internal readonly delegate* unmanaged[Cdecl]<nint, int, nint*, int> Old;
    internal readonly delegate* unmanaged[Cdecl]<nint, int, nint*, int> New;

    // Earlier versions number the columns after a virtual generated column differently, or report NULL for a column
    // that was added with a default (sqlite3_preupdate_old in vdbeapi.c).
    private const int FirstVersion = 3_053_000;

    /// <exception cref="SqliteLibraryException">The library has no pre-update hook.</exception>
    internal PreUpdateApi(SqliteLibrary library)
    {
        Hook = (delegate* unmanaged[Cdecl]<
            nint,
            delegate* unmanaged[Cdecl]<nint, nint, int, byte*, byte*, long, long, void>,
            nint,
            nint>)
            library.Export("sqlite3_preupdate_hook");
        Old = (delegate* unmanaged[Cdecl]<nint, int, nint*, int>)library.Export("sqlite3_preupdate_old");
        New = (delegate* unmanaged[Cdecl]<nint, int, nint*, int>)library.Export("sqlite3_preupdate_new");
        MissingValue = library.ColumnValue(0, 0);
    }

    /// <summary>
    /// SQLite's static NULL, which <see cref="New"/> returns for a column that the inserted record lacks
    /// (<c>columnNullValue</c> in vdbeapi.c).
    /// </summary>
    internal nint MissingValue { get; }

    /// <summary>Returns why a library can't capture row changes; null if it can.</summary>
    internal static string? WhyUnsupported(SqliteLibrary library) =>
        library.VersionNumber >= FirstVersion
        && library.CompileOptions.Contains("ENABLE_PREUPDATE_HOOK", StringComparer.Ordinal)
            ? null
            : "row changes require SQLite 3.53 or later, built with SQLITE_ENABLE_PREUPDATE_HOOK like the bundled "
                + $"library, which this SQLite {library.Version} isn't";
}
