using System.Globalization;
using Graft.Sqlite;

namespace Graft.Swarm;

/// <summary>A statement that <see cref="ModelState"/> understands.</summary>
/// <param name="Kind">The operation.</param>
/// <param name="One">The first argument.</param>
/// <param name="Two">The second argument.</param>
internal readonly record struct ModelStep(StepKind Kind, long One = 0, long Two = 0)
{
    internal const int Registers = 4;

    internal const string Schema =
        "CREATE TABLE register(id INTEGER PRIMARY KEY, value);"
        + " INSERT INTO register VALUES (1, 0), (2, 0), (3, 0), (4, 0);"
        + " CREATE TABLE counter(n); INSERT INTO counter VALUES (0);"
        + " CREATE TABLE parent(id INTEGER PRIMARY KEY AUTOINCREMENT, name);"
        + " CREATE TABLE child(id INTEGER PRIMARY KEY, parent REFERENCES parent(id), name);"
        + " CREATE INDEX children ON child(parent)";

    internal SqlStatement Statement
    {
        get
        {
            string sql = Kind switch
            {
                StepKind.ReadRegister => "SELECT value FROM register WHERE id=?",
                StepKind.WriteRegister => "UPDATE register SET value=?2 WHERE id=?1",
                StepKind.Count => "UPDATE counter SET n=n+1 RETURNING n",
                StepKind.AddParent => "INSERT INTO parent(name) VALUES (?)",
                StepKind.AddChild => "INSERT INTO child(parent, name) VALUES (?, ?)",
                StepKind.ReplaceChild => "INSERT OR REPLACE INTO child(parent, name) VALUES (?, ?)",
                StepKind.DropLastChild => "DELETE FROM child WHERE id=(SELECT max(id) FROM child)",
                StepKind.ReadParents => "SELECT count(*), total(id) FROM parent",
                StepKind.ReadChildren => "SELECT id, name FROM child WHERE parent=? ORDER BY id",
                StepKind.ReadAllChildren => "SELECT count(*), total(name) FROM child",
                StepKind.CreateSpare => Named("CREATE TABLE IF NOT EXISTS spare{0}(x)"),
                StepKind.DropSpare => Named("DROP TABLE IF EXISTS spare{0}"),
                StepKind.FillSpare => Named("INSERT INTO spare{0} VALUES (1)"),
                StepKind.ReadSpare => Named("SELECT count(*) FROM spare{0}"),
                StepKind.Savepoint => "SAVEPOINT p",
                StepKind.RollBackTo => "ROLLBACK TO p",
                _ => "RELEASE p",
            };
            int count = Kind switch
            {
                StepKind.WriteRegister or StepKind.AddChild or StepKind.ReplaceChild => 2,
                StepKind.ReadRegister or StepKind.AddParent or StepKind.ReadChildren => 1,
                _ => 0,
            };
            SqlParameter[] values = [new(null, SqlValue.FromInteger(One)), new(null, SqlValue.FromInteger(Two))];
            return new SqlStatement(sql, values[..count]);
        }
    }

    internal bool IsInsert => Kind is StepKind.AddParent or StepKind.AddChild or StepKind.ReplaceChild;

    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"{Statement.Sql} ({One}, {Two})");

    private string Named(string sql) =>
        sql.Replace("{0}", One.ToString(CultureInfo.InvariantCulture), StringComparison.Ordinal);
}
