using System.Globalization;
using System.Text;
using Graft.Sqlite;

namespace Graft.Swarm;

/// <summary>The functions and collations that the bundled SQLite library reports, used to generate inputs.</summary>
internal static class LibraryFunctions
{
    private static readonly Lazy<LibraryFunction[]> Functions = new(static () =>
        [
            .. Read("SELECT DISTINCT name, type, narg FROM pragma_function_list ORDER BY name, type, narg")
                .Select(static row => new LibraryFunction(
                    row[0],
                    row[1],
                    int.Parse(row[2], CultureInfo.InvariantCulture)
                )),
        ]
    );

    private static readonly Lazy<string[]> CollationNames = new(static () =>
        [.. Read("SELECT name, 0, 0 FROM pragma_collation_list ORDER BY name").Select(static row => row[0])]
    );

    /// <summary>All functions, with one item for each listed argument count.</summary>
    internal static LibraryFunction[] All => Functions.Value;

    /// <summary>
    /// Whether Graft rejects the function, in writes or everywhere. If these were chosen as often as the others, most
    /// statements would fail.
    /// </summary>
    internal static bool IsRefused(LibraryFunction function) =>
        function.Name == "fts5_locale"
        || Modules.WhyNotCall(Encoding.UTF8.GetBytes(function.Name), SqlErrors.Standard) is not null
        || Array.Exists(MeteredFunctions.All, one => one.Name == function.Name && one.Cost == FunctionCost.Forbidden);

    internal static string[] Collations => CollationNames.Value;

    private static List<string[]> Read(string sql)
    {
        var rows = new List<string[]>();
        using SqliteConnection memory = SqliteConnection.Open(
            SqliteLibrary.Load(null),
            ":memory:",
            OpenFlags.ReadWrite | OpenFlags.Create | OpenFlags.NoMutex,
            vfs: null
        );
        using SqliteStatement list = memory.Prepare(sql);
        while (list.StepOrThrow())
        {
            rows.Add([.. Enumerable.Range(0, 3).Select(column => Encoding.UTF8.GetString(list.Bytes(column)))]);
        }

        return rows;
    }
}
