namespace Graft.Sqlite;

/// <summary>Converts the vector indexes of a database that libSQL wrote.</summary>
/// <remarks>
/// libSQL keeps an index's graph in the table <c>INDEX_shadow</c> (vectordiskann.c), and the options of all indexes in
/// <c>libsql_vector_meta_shadow</c> (vectorIndex.c). The vectors themselves are in the user's table.
/// </remarks>
internal static class LibsqlIndexes
{
    private const string Options = "libsql_vector_meta_shadow";

    /// <summary>
    /// Replaces each of libSQL's indexes with a <see cref="VectorIndex"/>, and drops libSQL's tables.
    /// </summary>
    /// <param name="database">A private copy of the database.</param>
    /// <returns>Whether the database has changed.</returns>
    /// <exception cref="SqliteException">An index is invalid, or the database can't be read or written.</exception>
    internal static bool Convert(SqliteConnection database)
    {
        SchemaObject[] objects = SchemaObject.ReadAll(database);
        bool hasShadows = HasTable(objects, Options);
        bool hasChanged = hasShadows;
        foreach (SchemaObject index in objects.Where(static each => each.Type.AsSpan().SequenceEqual("index"u8)))
        {
            string name = NameText.Of(index.Name);
            byte[]? translated = VectorIndexSql.Translate(database, index.Sql);
            if (translated is not null)
            {
                // After an error, closing the connection restores the index, which a later check then reports.
                database.Execute($"SAVEPOINT convert; DROP INDEX main.{TableShape.Quoted(name)}");

                // SQLite ignores any text after the first statement of a schema row (sqlite3InitCallback in
                // prepare.c), so a file can hide more statements there.
                using SqliteStatement create = database.Prepare(NameText.Of(translated));
                create.Run();
                database.Execute("RELEASE convert");
                hasChanged = true;
            }

            // An index from an SQL dump has already been translated.
            if (
                hasShadows
                && HasTable(objects, $"{name}_shadow")
                && VectorIndex.Parse(NameText.Of(index.Table), translated ?? index.Sql) is not null
            )
            {
                database.Execute($"DROP TABLE main.{TableShape.Quoted($"{name}_shadow")}");
            }
        }

        if (hasShadows)
        {
            database.Execute($"DROP TABLE main.{Options}");
        }

        return hasChanged;
    }

    /// <summary>
    /// Like <see cref="Convert"/>, and releases the space of the graphs, which are much larger than the vectors, unless
    /// that would change rowids.
    /// </summary>
    internal static void ConvertAndShrink(SqliteConnection database)
    {
        if (Convert(database) && !TableShape.VacuumRenumbers(database))
        {
            database.Execute("VACUUM");
        }
    }

    private static bool HasTable(SchemaObject[] objects, string name) =>
        Array.Exists(objects, each => each.Type.AsSpan().SequenceEqual("table"u8) && NameText.Of(each.Name) == name);
}
