namespace Graft.Cli;

/// <summary>What a statement of a SQL file does to the database, as far as its text shows.</summary>
internal enum WriteHeadKind
{
    /// <summary>A query, a connection's setting, transaction control or <c>ANALYZE</c>.</summary>
    None,

    /// <summary>Creates a table or view, and fails if it exists.</summary>
    CreateTable,
    CreateTableIfMissing,
    CreateIndex,
    CreateTrigger,

    /// <summary>Sets <c>user_version</c> or <c>application_id</c>.</summary>
    SetVersion,

    /// <summary><c>INSERT</c> with <c>VALUES</c>, without <c>OR REPLACE</c> or <c>ON CONFLICT</c>.</summary>
    PlainInsert,
    InsertSelect,

    /// <summary><c>REPLACE</c>, <c>INSERT OR REPLACE</c> or an upsert.</summary>
    Replace,

    /// <summary>Any other write, such as <c>UPDATE</c>, <c>DELETE</c>, <c>ALTER</c> or <c>DROP</c>.</summary>
    Other,
}
