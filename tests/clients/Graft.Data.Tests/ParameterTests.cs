using System.Data.Common;
using Microsoft.Data.Sqlite;

namespace Graft.Data.Tests;

/// <summary>Parameters of every type, name and size are bound as Microsoft.Data.Sqlite binds them.</summary>
public sealed class ParameterTests(SharedServer server)
{
    private static readonly object?[] Values =
    [
        null,
        DBNull.Value,
        true,
        false,
        (byte)200,
        (sbyte)-3,
        (short)-300,
        (ushort)60000,
        7,
        -7,
        4_000_000_000u,
        long.MinValue,
        ulong.MaxValue,
        UInt128.One,
        UInt128.MaxValue,
        (Half)0.1,
        Half.NaN,
        1.5f,
        0.1,
        double.PositiveInfinity,
        double.NaN,
        1.10m,
        0m,
        -12345678901234567890.5m,
        'x',
        'é',
        "",
        "text",
        "é€😀 long enough to be cut",
        new byte[] { 1, 2, 3, 4, 5 },
        Array.Empty<byte>(),
        new Memory<byte>([1, 2, 3, 4, 5, 6], 1, 4),
        new ReadOnlyMemory<byte>([1, 2, 3, 4, 5, 6], 1, 4),
        new ReadOnlyMemory<byte>([]),
        DayOfWeek.Friday,
        new Guid("c0ffee00-0000-4000-8000-00000000beef"),
        new DateTime(2024, 2, 29),
        new DateTime(1, 1, 1),
        new DateTime(2024, 2, 29, 12, 34, 56, 789),
        new DateTime(9999, 12, 31, 23, 59, 59, 999),
        new DateTime(2024, 2, 29, 1, 2, 3, DateTimeKind.Utc).AddTicks(1),
        new DateTimeOffset(2024, 2, 29, 12, 34, 56, 1, TimeSpan.FromHours(2)),
        new DateOnly(2024, 2, 29),
        new DateOnly(1899, 12, 31),
        new TimeOnly(12, 34, 56),
        new TimeOnly(12, 34, 56, 789),
        new TimeSpan(1, 2, 3, 4, 5),
        TimeSpan.FromTicks(-1),
        new Uri("http://127.0.0.1/"),
        new int[] { 1 },
    ];

    private static readonly SqliteType?[] Types =
    [
        null,
        SqliteType.Integer,
        SqliteType.Real,
        SqliteType.Text,
        SqliteType.Blob,
    ];

    [Fact]
    [Trait("Tier", "All")]
    public void Every_value_is_bound_as_Microsoft_Data_Sqlite_binds_it()
    {
        using SqliteConnection local = LocalSqlite.Open();
        using GraftConnection graft = server.Open();
        var differences = new List<string>();
        foreach ((int at, object? value) in Values.Index())
        {
            foreach (SqliteType? type in Types)
            {
                foreach (int? size in (int?[])[null, -1, 0, 3])
                {
                    string expected = Outcome.Of(() => Ask(local, new SqliteParameter("@v", value), type, size));
                    string actual = Outcome.Of(() => Ask(graft, new GraftParameter("@v", value), type, size));
                    if (expected != actual)
                    {
                        string what = $"value {at} ({value}) as {type}, size {size}";
                        differences.Add($"{what}: expected {expected}, got {actual}");
                    }
                }
            }
        }

        Assert.True(differences.Count == 0, $"{differences.Count}:\n{string.Join('\n', differences.Take(50))}");
    }

    [Theory]
    [InlineData("SELECT @a", "@a")]
    [InlineData("SELECT @a", "a")]
    [InlineData("SELECT $a", "a")]
    [InlineData("SELECT :a", "a")]
    [InlineData("SELECT $a", "@a")]
    [InlineData("SELECT @A", "a")]
    [InlineData("SELECT @a, $a", "a")]
    [InlineData("SELECT @a, @b", "@a")]
    [InlineData("SELECT @a", "a", "b")]
    [InlineData("SELECT @a", "")]
    [InlineData("SELECT 1", "a")]
    [InlineData("SELECT 1", "")]
    [InlineData("SELECT ?2, ?1", "?1", "?2")]
    [InlineData("SELECT ?1", "?1")]
    [InlineData("SELECT ?1", "1")]
    [InlineData("SELECT $a::b", "$a::b")]
    [InlineData("SELECT @d, '@a', 1 AS \"@b\", 2 AS [@c] -- @e", "d")]
    [InlineData("SELECT @é_1", "é_1")]
    [InlineData("SELECT @a; SELECT @b", "a", "b")]
    [InlineData("EXPLAIN SELECT @a")]
    public void Names_are_found_as_Microsoft_Data_Sqlite_finds_them(string sql, params string[] names)
    {
        using SqliteConnection local = LocalSqlite.Open();
        using GraftConnection graft = server.Open();

        string expected = Outcome.Of(() => Ask(local, sql, names));
        string actual = Outcome.Of(() => Ask(graft, sql, names));

        Assert.Equal(expected, actual);
    }

    private static object? Ask(DbConnection connection, DbParameter parameter, SqliteType? type, int? size)
    {
        if (type is { } told)
        {
            _ = parameter is SqliteParameter local
                ? local.SqliteType = told
                : ((GraftParameter)parameter).SqliteType = told;
        }

        if (size is { } most)
        {
            parameter.Size = most;
        }

        using DbCommand command = connection.CreateCommand();
        command.CommandText = "SELECT typeof(@v) || ' ' || quote(@v)";
        command.Parameters.Add(parameter);
        return command.ExecuteScalar();
    }

    private static object? Ask(DbConnection connection, string sql, string[] names)
    {
        using DbCommand command = connection.CreateCommand();
        command.CommandText = sql;
        foreach (string name in names)
        {
            DbParameter parameter = command.CreateParameter();
            (parameter.ParameterName, parameter.Value) = (name, $"value of {name}");
            command.Parameters.Add(parameter);
        }

        return command.ExecuteScalar();
    }
}
