using System.Data.Common;
using Microsoft.Data.Sqlite;

namespace Graft.Data.Tests;

/// <summary>Every getter matches Microsoft.Data.Sqlite for every kind of value and column.</summary>
public sealed class GetterTests(SharedServer server)
{
    private static readonly string[] DeclaredTypes =
    [
        "",
        "INTEGER",
        "INT",
        "BIGINT",
        "TEXT",
        "VARCHAR(10)",
        "CLOB",
        "BLOB",
        "REAL",
        "DOUBLE PRECISION",
        "NUMERIC",
        "DECIMAL(10, 2)",
        "DATETIME",
        "BOOLEAN",
        "GUID",
    ];

    private static readonly string[] Values =
    [
        "NULL",
        "0",
        "1",
        "-1",
        "65",
        "255",
        "256",
        "-32769",
        "70000",
        "2147483648",
        "9223372036854775807",
        "-9223372036854775808",
        "1.0",
        "1.5",
        "-2.75",
        "0.1",
        "0.30000000000000004",
        "-0.0",
        "1e15",
        "1e16",
        "1e17",
        "123456789012345678.0",
        "1e18",
        "1.25e19",
        "1e100",
        "0.0001",
        "0.00001",
        "1.5e-300",
        "123456789.123456789",
        "9e999",
        "-9e999",
        "2451545.0",
        "2460000.5123",
        "0.75",
        "''",
        "'a'",
        "'ab'",
        "'1'",
        "' 12 '",
        "'12abc'",
        "'1.5e3x'",
        "'-7'",
        "'+7'",
        "'.5'",
        "'5.'",
        "'1e'",
        "'99999999999999999999'",
        "'-99999999999999999999'",
        "'true'",
        "'2024-02-29'",
        "'2024-02-29 12:34:56.1234567'",
        "'2024-02-29T12:34:56Z'",
        "'2024-02-29 12:34:56+02:00'",
        "'12:34:56'",
        "'1.02:03:04.5'",
        "'C0FFEE00-0000-4000-8000-00000000BEEF'",
        "'c0ffee00-0000-4000-8000-00000000beef'",
        "'12345678901234567890.123456789'",
        "'1,234.5'",
        "'é€😀'",
        "CAST('C0FFEE00-0000-4000-8000-00000000BEEF' AS BLOB)",
        "x''",
        "x'00'",
        "x'000102030405060708090A0B0C0D0E0F'",
        "x'31322E35'",
        "x'FF61'",
        "CAST(x'FF61' AS TEXT)",
        "'a' || char(0) || 'b'",
    ];

    private static readonly Dictionary<string, Func<DbDataReader, object?>> Getters = new()
    {
        ["GetValue"] = static reader => reader.GetValue(0),
        ["this[0]"] = static reader => reader[0],
        ["this[v]"] = static reader => reader["V"],
        ["GetValues"] = static reader =>
        {
            object[] values = new object[1];
            return reader.GetValues(values) == 1 ? values[0] : null;
        },
        ["IsDBNull"] = static reader => reader.IsDBNull(0),
        ["GetFieldType"] = static reader => reader.GetFieldType(0),
        ["GetDataTypeName"] = static reader => reader.GetDataTypeName(0),
        ["GetName"] = static reader => reader.GetName(0),
        ["GetBoolean"] = static reader => reader.GetBoolean(0),
        ["GetByte"] = static reader => reader.GetByte(0),
        ["GetChar"] = static reader => reader.GetChar(0),
        ["GetDateTime"] = static reader => reader.GetDateTime(0),
        ["GetDateTimeOffset"] = static reader =>
            (reader as SqliteDataReader)?.GetDateTimeOffset(0) ?? ((GraftDataReader)reader).GetDateTimeOffset(0),
        ["GetTimeSpan"] = static reader =>
            (reader as SqliteDataReader)?.GetTimeSpan(0) ?? ((GraftDataReader)reader).GetTimeSpan(0),
        ["GetDecimal"] = static reader => reader.GetDecimal(0),
        ["GetDouble"] = static reader => reader.GetDouble(0),
        ["GetFloat"] = static reader => reader.GetFloat(0),
        ["GetGuid"] = static reader => reader.GetGuid(0),
        ["GetInt16"] = static reader => reader.GetInt16(0),
        ["GetInt32"] = static reader => reader.GetInt32(0),
        ["GetInt64"] = static reader => reader.GetInt64(0),
        ["GetString"] = static reader => reader.GetString(0),
        ["GetStream"] = static reader => reader.GetStream(0),
        ["GetTextReader"] = static reader => reader.GetTextReader(0),
        ["GetBytes length"] = static reader => reader.GetBytes(0, 0, null, 0, 0),
        ["GetBytes"] = static reader =>
        {
            byte[] bytes = new byte[5];
            long count = reader.GetBytes(0, 1, bytes, 1, 3);
            return $"{count} {Convert.ToHexString(bytes)}";
        },
        ["GetChars length"] = static reader => reader.GetChars(0, 0, null, 0, 0),
        ["GetChars"] = static reader =>
        {
            char[] letters = new char[5];
            long count = reader.GetChars(0, 1, letters, 1, 3);
            return $"{count} {new string(letters)}";
        },
        ["no such column"] = static reader => reader.GetValue(1),
        ["negative column"] = static reader => reader.IsDBNull(-1),
        ["GetOrdinal"] = static reader => reader.GetOrdinal("V"),
        ["GetOrdinal of none"] = static reader => reader.GetOrdinal("w"),
        ["bool"] = Field<bool>(),
        ["byte"] = Field<byte>(),
        ["sbyte"] = Field<sbyte>(),
        ["short"] = Field<short>(),
        ["ushort"] = Field<ushort>(),
        ["int"] = Field<int>(),
        ["uint"] = Field<uint>(),
        ["long"] = Field<long>(),
        ["ulong"] = Field<ulong>(),
        ["Half"] = Field<Half>(),
        ["Half?"] = Field<Half?>(),
        ["float"] = Field<float>(),
        ["double"] = Field<double>(),
        ["decimal"] = Field<decimal>(),
        ["char"] = Field<char>(),
        ["string"] = Field<string>(),
        ["byte[]"] = Field<byte[]>(),
        ["Guid"] = Field<Guid>(),
        ["DateTime"] = Field<DateTime>(),
        ["DateTimeOffset"] = Field<DateTimeOffset>(),
        ["DateOnly"] = Field<DateOnly>(),
        ["TimeOnly"] = Field<TimeOnly>(),
        ["TimeSpan"] = Field<TimeSpan>(),
        ["DBNull"] = Field<DBNull>(),
        ["object"] = Field<object>(),
        ["Stream"] = Field<Stream>(),
        ["TextReader"] = Field<TextReader>(),
        ["int?"] = Field<int?>(),
        ["bool?"] = Field<bool?>(),
        ["DateTime?"] = Field<DateTime?>(),
        ["DateOnly?"] = Field<DateOnly?>(),
        ["Guid?"] = Field<Guid?>(),
        ["decimal?"] = Field<decimal?>(),
        ["enum"] = Field<DayOfWeek>(),
        ["enum?"] = Field<DayOfWeek?>(),
        ["enum of bytes"] = Field<Small>(),
        ["Uri"] = Field<Uri>(),
    };

    private enum Small : byte
    {
        None,
        One,
    }

    [Fact]
    [Trait("Tier", "All")]
    public void Every_getter_matches_Microsoft_Data_Sqlite()
    {
        using SqliteConnection local = LocalSqlite.Open();
        using GraftConnection graft = server.Open();
        var differences = new List<string>();
        foreach ((int number, string type) in DeclaredTypes.Index())
        {
            string table = $"getters{number}";
            string sql = $"CREATE TABLE {table}(v {type}); INSERT INTO {table} VALUES ({string.Join("), (", Values)})";
            Run(local, sql);
            Run(graft, sql);
            foreach ((string name, Func<DbDataReader, object?> get) in Getters)
            {
                differences.AddRange(
                    Outcome.Differences(
                        local,
                        graft,
                        $"SELECT v FROM {table} ORDER BY rowid",
                        $"{name} of a column '{type}'",
                        get
                    )
                );
            }
        }

        foreach ((string name, Func<DbDataReader, object?> get) in Getters)
        {
            string expressions = string.Join(" UNION ALL SELECT ", Values.Select(static value => $"({value}) AS v"));
            differences.AddRange(
                Outcome.Differences(local, graft, $"SELECT {expressions}", $"{name} of an expression", get)
            );
        }

        Assert.True(differences.Count == 0, $"{differences.Count}:\n{string.Join('\n', differences.Take(100))}");
    }

    [Fact]
    public void Numbers_become_text_and_text_becomes_numbers_as_in_SQLite()
    {
        using SqliteConnection local = LocalSqlite.Open();
        using GraftConnection graft = server.Open();
        var random = new Random(1);
        IEnumerable<string> numbers = Enumerable
            .Range(0, 2000)
            .Select(at =>
            {
                int digits = random.Next(1, 20);
                string number = string.Concat(Enumerable.Range(0, digits).Select(_ => random.Next(10)));
                return $"{number}.{random.Next(1000)}e{random.Next(-30, 30)}";
            });
        string values = string.Join(
            "), (",
            numbers.Select(static (number, at) => at % 2 == 0 ? number : $"'{number}'")
        );
        string sql = $"VALUES ({values})";

        string[] differences =
        [
            .. Outcome.Differences(local, graft, sql, "text", static reader => reader.GetString(0)),
            .. Outcome.Differences(local, graft, sql, "double", static reader => reader.GetDouble(0)),
            .. Outcome.Differences(local, graft, sql, "long", static reader => reader.GetInt64(0)),
        ];

        Assert.True(differences.Length == 0, $"{differences.Length}:\n{string.Join('\n', differences.Take(50))}");
    }

    private static Func<DbDataReader, object?> Field<T>() => static reader => reader.GetFieldValue<T>(0);

    private static void Run(DbConnection connection, string sql)
    {
        using DbCommand command = connection.CreateCommand();
        command.CommandText = sql;
        command.ExecuteNonQuery();
    }
}
