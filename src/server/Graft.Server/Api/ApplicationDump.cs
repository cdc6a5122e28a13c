using System.Text;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>Writes a database of a <c>graft run</c> application as SQL.</summary>
internal static class ApplicationDump
{
    /// <summary>Dumps the database that the request's <c>database</c> parameter names.</summary>
    /// <param name="application">The application's data.</param>
    /// <param name="options">The node's options. The copy and the script are staged in its data directory.</param>
    /// <param name="exchange">The request.</param>
    /// <param name="tables">The tables to dump, or none for all.</param>
    /// <param name="target">The stream that receives the script.</param>
    /// <exception cref="RequestRefusedException">The database or a table doesn't exist, or can't be read.</exception>
    internal static async Task WriteAsync(
        IApplicationData application,
        ServerOptions options,
        RequestContext exchange,
        IReadOnlyCollection<string> tables,
        Stream target
    )
    {
        QueryParameters parameters = exchange.Parameters;
        string copy = options.NewUpload();
        await using var script = new FileStream(
            options.NewUpload(),
            FileMode.CreateNew,
            FileAccess.ReadWrite,
            FileShare.None,
            bufferSize: 0,
            FileOptions.DeleteOnClose
        );
        try
        {
            await using (FileStream file = File.Create(copy))
            {
                bool isLocal = parameters.Has("noleader");
                await application.CopyAsync(
                    parameters.Find("database"),
                    isLocal,
                    file,
                    isBackup: false,
                    exchange.Aborted
                );
            }

            using var worker = new SqliteWorker("SQLite dump", inline: false) { Memory = options.SqliteMemory };
            await worker.RunAsync(() =>
            {
                using var database = DatabaseFile.Open(copy, options.SqliteLibrary);
                using var text = new StreamWriter(
                    script,
                    new UTF8Encoding(false),
                    bufferSize: 1 << 16,
                    leaveOpen: true
                );
                database.Dump(text, tables);
            });
        }
        catch (ArgumentException unknown)
        {
            throw new RequestRefusedException(
                unknown.Message.Replace(" (Parameter 'tables')", "", StringComparison.Ordinal)
            );
        }
        catch (DatabaseFileException unreadable)
        {
            throw new RequestRefusedException(
                $"can't dump the database as SQL: {unreadable.Message}; download it as a database file instead"
            );
        }
        finally
        {
            File.Delete(copy);
        }

        script.Position = 0;
        await script.CopyToAsync(target, exchange.Aborted);
    }
}
