using System.Data;
using System.Data.Common;
using Graft.Data;
using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.EntityFrameworkCore.Scaffolding;
using Microsoft.EntityFrameworkCore.Scaffolding.Metadata;
using Microsoft.EntityFrameworkCore.Sqlite.Scaffolding.Internal;
using Microsoft.EntityFrameworkCore.Storage;

namespace Graft.EntityFrameworkCore;

/// <summary>
/// Reads a cluster's schema for scaffolding. Collations and similar metadata are available only through the functions
/// of a local SQLite, so the schema is recreated in an empty in-memory database and read from there. CLR types are
/// inferred from the data in the cluster.
/// </summary>
internal sealed class GraftDatabaseModelFactory(
    IDiagnosticsLogger<DbLoggerCategory.Scaffolding> logger,
    IRelationalTypeMappingSource types
) : SqliteDatabaseModelFactory(logger, types)
{
    // Skip shadow tables, which are created along with their virtual table. A model can't describe an index on an
    // expression, and a vector index is one. SQLite doesn't recognize all shadow tables of sqlite-vec.
    private const string ListSchema = """
        SELECT "sql", "type", "name" FROM "sqlite_master" AS "item"
        WHERE "sql" IS NOT NULL AND "name" NOT LIKE '~_graft~_%' ESCAPE '~' AND "name" NOT LIKE 'sqlite~_%' ESCAPE '~'
            AND "type" IN ('table', 'view', 'index')
            AND "tbl_name" NOT IN (SELECT "name" FROM temp.pragma_table_list WHERE "type" = 'shadow')
            AND rtrim("tbl_name", '0123456789') NOT IN (
                SELECT "name" || "column1" FROM "sqlite_master", (VALUES ('_info'), ('_chunks'), ('_rowids'),
                    ('_auxiliary'), ('_vector_chunks'), ('_metadatachunks'), ('_metadatatext'))
                WHERE "sql" LIKE 'CREATE VIRTUAL TABLE%USING%vec0%')
            AND NOT EXISTS (SELECT 1 FROM temp.pragma_index_info("item"."name") AS "key" WHERE "key"."name" IS NULL)
        ORDER BY "type" = 'table' DESC, "type" = 'index' DESC, "item"."rowid";
        """;

    private DbConnection? _cluster;

    public override DatabaseModel Create(string connectionString, DatabaseModelFactoryOptions options)
    {
        using var connection = new GraftConnection(connectionString);
        return Create(connection, options);
    }

    public override DatabaseModel Create(DbConnection connection, DatabaseModelFactoryOptions options)
    {
        bool wasOpen = connection.State == ConnectionState.Open;
        if (!wasOpen)
        {
            connection.Open();
        }

        _cluster = connection;
        try
        {
            using SqliteConnection copy = CopySchema(connection);
            DatabaseModel model = base.Create(copy, options);
            model.DatabaseName = "Graft";
            return model;
        }
        finally
        {
            _cluster = null;
            if (!wasOpen)
            {
                connection.Close();
            }
        }
    }

    protected override void InferClrTypes(DbConnection connection, DatabaseTable table) =>
        base.InferClrTypes(_cluster!, table);

    private static SqliteConnection CopySchema(DbConnection from)
    {
        var copy = new SqliteConnection("Data Source=:memory:");
        copy.Open();

        using DbCommand list = from.CreateCommand();
        list.CommandText = ListSchema;
        using DbDataReader items = list.ExecuteReader();
        List<string> views = [];
        while (items.Read())
        {
            if (TryRun(copy, items.GetString(0)) && items.GetString(1) == "view")
            {
                views.Add($"\"{items.GetString(2).Replace("\"", "\"\"", StringComparison.Ordinal)}\"");
            }
        }

        foreach (string view in views.Where(view => !TryRun(copy, $"EXPLAIN SELECT * FROM {view}")))
        {
            TryRun(copy, $"DROP VIEW {view}");
        }

        return copy;
    }

    // The local SQLite lacks the cluster's extensions. The copy has no rows, so a placeholder can replace a function.
    // Returns false if the SQL needs an extension's virtual table, which the model omits.
    private static bool TryRun(SqliteConnection copy, string sql)
    {
        HashSet<string> added = new(StringComparer.Ordinal);
        while (true)
        {
            using SqliteCommand command = copy.CreateCommand();
#pragma warning disable CA2100 // The SQL is the scaffolded database's own schema, run in a private database.
            command.CommandText = sql;
#pragma warning restore CA2100
            try
            {
                command.ExecuteNonQuery();
                return true;
            }
            catch (SqliteException failed) when (FindMissing(failed, "function") is { } name && added.Add(name))
            {
                copy.CreateFunction<int>(name, static _ => 0, isDeterministic: true);
            }
            catch (SqliteException failed)
                when ((FindMissing(failed, "module") ?? FindMissing(failed, "table")) is not null)
            {
                return false;
            }
        }
    }

    private static string? FindMissing(SqliteException failed, string kind) =>
        failed.Message.Split($"no such {kind}: ") is [_, var name] ? name.TrimEnd('.', '\'') : null;
}
