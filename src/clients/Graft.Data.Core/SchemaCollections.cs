using System.Data;
using System.Data.Common;
using System.Globalization;

namespace Graft.Data;

/// <summary>
/// The collections that <see cref="DbConnection.GetSchema()"/> returns: a database's tables, columns and indexes.
/// </summary>
internal static class SchemaCollections
{
    private const string Names = "name NOT LIKE 'sqlite\\_%' ESCAPE '\\' AND name NOT LIKE '\\_graft\\_%' ESCAPE '\\'";

    // Restrictions are passed as positional parameters. NULL means no restriction.
    private static readonly Collection[] All =
    [
        new(
            "Tables",
            ["Table"],
            $"""
            SELECT name AS TABLE_NAME, upper(type) AS TABLE_TYPE, sql AS TABLE_DEFINITION
            FROM sqlite_master WHERE type IN ('table', 'view') AND {Names} AND name = ifnull($0, name) ORDER BY name
            """
        ),
        new(
            "Views",
            ["View"],
            $"""
            SELECT name AS TABLE_NAME, sql AS VIEW_DEFINITION
            FROM sqlite_master WHERE type = 'view' AND {Names} AND name = ifnull($0, name) ORDER BY name
            """
        ),
        new(
            "Columns",
            ["Table", "Column"],
            $"""
            SELECT t.name AS TABLE_NAME, c.name AS COLUMN_NAME, c.cid AS ORDINAL_POSITION, c.type AS DATA_TYPE,
                c."notnull" = 0 AS IS_NULLABLE, c.dflt_value AS COLUMN_DEFAULT, c.pk > 0 AS PRIMARY_KEY
            FROM (SELECT name FROM sqlite_master WHERE type IN ('table', 'view') AND {Names}
                AND name = ifnull($0, name)) AS t, temp.pragma_table_xinfo(t.name) AS c
            WHERE c.hidden <> 1 AND c.name = ifnull($1, c.name) ORDER BY t.name, c.cid
            """
        ),
        new(
            "Indexes",
            ["Table", "Index"],
            $"""
            SELECT t.name AS TABLE_NAME, i.name AS INDEX_NAME, i."unique" AS IS_UNIQUE, i.origin = 'pk' AS PRIMARY_KEY
            FROM (SELECT name FROM sqlite_master WHERE type = 'table' AND {Names} AND name = ifnull($0, name)) AS t,
                temp.pragma_index_list(t.name) AS i
            WHERE i.name = ifnull($1, i.name) ORDER BY t.name, i.name
            """
        ),
        new(
            "IndexColumns",
            ["Table", "Index"],
            $"""
            SELECT t.name AS TABLE_NAME, i.name AS INDEX_NAME, c.name AS COLUMN_NAME, c.seqno AS ORDINAL_POSITION
            FROM (SELECT name FROM sqlite_master WHERE type = 'table' AND {Names} AND name = ifnull($0, name)) AS t,
                temp.pragma_index_list(t.name) AS i, temp.pragma_index_info(i.name) AS c
            WHERE i.name = ifnull($1, i.name) ORDER BY t.name, i.name, c.seqno
            """
        ),
        new(
            "ForeignKeys",
            ["Table"],
            $"""
            SELECT t.name AS TABLE_NAME, k.id AS CONSTRAINT_ID, k.seq AS ORDINAL_POSITION, k."from" AS COLUMN_NAME,
                k."table" AS REFERENCED_TABLE_NAME, k."to" AS REFERENCED_COLUMN_NAME, k.on_update AS UPDATE_RULE,
                k.on_delete AS DELETE_RULE
            FROM (SELECT name FROM sqlite_master WHERE type = 'table' AND {Names} AND name = ifnull($0, name)) AS t,
                temp.pragma_foreign_key_list(t.name) AS k
            ORDER BY t.name, k.id, k.seq
            """
        ),
    ];

    // https://sqlite.org/lang_keywords.html
    private static readonly string[] Keywords =
    [
        .. """
            ABORT ACTION ADD AFTER ALL ALTER ALWAYS ANALYZE AND AS ASC ATTACH AUTOINCREMENT BEFORE BEGIN BETWEEN BY
            CASCADE CASE CAST CHECK COLLATE COLUMN COMMIT CONFLICT CONSTRAINT CREATE CROSS CURRENT CURRENT_DATE
            CURRENT_TIME CURRENT_TIMESTAMP DATABASE DEFAULT DEFERRABLE DEFERRED DELETE DESC DETACH DISTINCT DO DROP EACH
            ELSE END ESCAPE EXCEPT EXCLUDE EXCLUSIVE EXISTS EXPLAIN FAIL FILTER FIRST FOLLOWING FOR FOREIGN FROM FULL
            GENERATED GLOB GROUP GROUPS HAVING IF IGNORE IMMEDIATE IN INDEX INDEXED INITIALLY INNER INSERT INSTEAD
            INTERSECT INTO IS ISNULL JOIN KEY LAST LEFT LIKE LIMIT MATCH MATERIALIZED NATURAL NO NOT NOTHING NOTNULL
            NULL NULLS OF OFFSET ON OR ORDER OTHERS OUTER OVER PARTITION PLAN PRAGMA PRECEDING PRIMARY QUERY RAISE RANGE
            RECURSIVE REFERENCES REGEXP REINDEX RELEASE RENAME REPLACE RESTRICT RETURNING RIGHT ROLLBACK ROW ROWS
            SAVEPOINT SELECT SET TABLE TEMP TEMPORARY THEN TIES TO TRANSACTION TRIGGER UNBOUNDED UNION UNIQUE UPDATE
            USING VACUUM VALUES VIEW VIRTUAL WHEN WHERE WINDOW WITH WITHOUT
            """.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries),
    ];

    /// <summary>Builds a collection.</summary>
    /// <param name="connection">An open connection.</param>
    /// <param name="name">The collection name, which is case-insensitive.</param>
    /// <param name="restrictions">The restrictions, or null or empty for none.</param>
    /// <exception cref="ArgumentException">The collection does not exist or supports fewer restrictions.</exception>
    internal static DataTable Read(GraftConnection connection, string name, string?[]? restrictions)
    {
        bool Is(string other) => name.Equals(other, StringComparison.OrdinalIgnoreCase);
        string?[] specified = restrictions ?? [];
        Collection? collection = Array.Find(All, each => Is(each.Name));
        if (specified.Length > (collection?.Restrictions.Length ?? 0))
        {
            throw new ArgumentException(
                $"More restrictions were provided than the collection '{name}' supports.",
                nameof(restrictions)
            );
        }

        return collection is not null ? Read(connection, collection, specified)
            : Is(DbMetaDataCollectionNames.MetaDataCollections) ? Collections()
            : Is(DbMetaDataCollectionNames.Restrictions) ? Restrictions()
            : Is(DbMetaDataCollectionNames.DataSourceInformation) ? DataSourceInformation(connection)
            : Is(DbMetaDataCollectionNames.ReservedWords) ? ReservedWords()
            : throw new ArgumentException($"The requested collection '{name}' is not defined.", nameof(name));
    }

    private static DataTable Read(GraftConnection connection, Collection collection, string?[] restrictions)
    {
        using GraftCommand command = connection.CreateCommand();
        command.CommandText = collection.Sql;
        for (int at = 0; at < collection.Restrictions.Length; at++)
        {
            command.Parameters.AddWithValue(
                string.Create(CultureInfo.InvariantCulture, $"${at}"),
                (object?)restrictions.ElementAtOrDefault(at) ?? DBNull.Value
            );
        }

        using GraftDataReader reader = command.ExecuteReader();
        DataTable table = NewTable(
            collection.Name,
            [.. Enumerable.Range(0, reader.FieldCount).Select(at => (reader.GetName(at), typeof(object)))]
        );
        object[] values = new object[reader.FieldCount];
        while (reader.Read())
        {
            reader.GetValues(values);
            table.Rows.Add(values);
        }

        return table;
    }

    private static DataTable Collections()
    {
        DataTable table = NewTable(
            DbMetaDataCollectionNames.MetaDataCollections,
            (DbMetaDataColumnNames.CollectionName, typeof(string)),
            (DbMetaDataColumnNames.NumberOfRestrictions, typeof(int)),
            (DbMetaDataColumnNames.NumberOfIdentifierParts, typeof(int))
        );
        table.Rows.Add(DbMetaDataCollectionNames.MetaDataCollections, 0, 0);
        table.Rows.Add(DbMetaDataCollectionNames.ReservedWords, 0, 0);
        table.Rows.Add(DbMetaDataCollectionNames.Restrictions, 0, 0);
        table.Rows.Add(DbMetaDataCollectionNames.DataSourceInformation, 0, 0);
        foreach (Collection each in All)
        {
            table.Rows.Add(each.Name, each.Restrictions.Length, each.Restrictions.Length);
        }

        return table;
    }

    private static DataTable Restrictions()
    {
        DataTable table = NewTable(
            DbMetaDataCollectionNames.Restrictions,
            ("CollectionName", typeof(string)),
            ("RestrictionName", typeof(string)),
            ("RestrictionNumber", typeof(int))
        );
        foreach (Collection each in All)
        {
            for (int at = 0; at < each.Restrictions.Length; at++)
            {
                table.Rows.Add(each.Name, each.Restrictions[at], at + 1);
            }
        }

        return table;
    }

    // DbCommandBuilder needs these values to name parameters after columns.
    private static DataTable DataSourceInformation(GraftConnection connection)
    {
        DataTable table = NewTable(
            DbMetaDataCollectionNames.DataSourceInformation,
            (DbMetaDataColumnNames.DataSourceProductName, typeof(string)),
            (DbMetaDataColumnNames.DataSourceProductVersion, typeof(string)),
            (DbMetaDataColumnNames.ParameterMarkerFormat, typeof(string)),
            (DbMetaDataColumnNames.ParameterNamePattern, typeof(string)),
            (DbMetaDataColumnNames.ParameterNameMaxLength, typeof(int))
        );
        table.Rows.Add("SQLite", connection.ServerVersion, "{0}", @"^\w+$", 255);
        return table;
    }

    private static DataTable ReservedWords()
    {
        DataTable table = NewTable(
            DbMetaDataCollectionNames.ReservedWords,
            (DbMetaDataColumnNames.ReservedWord, typeof(string))
        );
        foreach (string word in Keywords)
        {
            table.Rows.Add(word);
        }

        return table;
    }

    private static DataTable NewTable(string name, params (string Name, Type Type)[] columns)
    {
        var table = new DataTable(name) { Locale = CultureInfo.InvariantCulture };
        foreach ((string column, Type type) in columns)
        {
            table.Columns.Add(column, type);
        }

        return table;
    }

    private sealed record Collection(string Name, string[] Restrictions, string Sql);
}
