using System.Data.Common;
using System.Globalization;
using Microsoft.Data.Sqlite;

namespace Graft.Data.Tests;

/// <summary>Formats the outcome of a call, a typed value or an exception, as a string for comparison.</summary>
internal static class Outcome
{
    internal static string Of(Func<object?> call)
    {
        try
        {
            return Show(call());
        }
        catch (Exception thrown) when (thrown is not Xunit.Sdk.XunitException)
        {
            return Of(thrown);
        }
    }

    internal static string Of(Exception thrown)
    {
        // Users see the messages of these two types. The other messages come from .NET.
        string type = thrown is SqliteException ? nameof(SqliteException) : thrown.GetType().Name;
        return thrown is (InvalidOperationException or SqliteException) and not ObjectDisposedException
            ? $"{type}: {thrown.Message.Replace("Graft", "Sqlite", StringComparison.Ordinal)}"
            : type;
    }

    internal static string Show(object? value) =>
        value switch
        {
            null => "null",
            DBNull => "DBNull",
            byte[] bytes => $"bytes {Convert.ToHexString(bytes)}",
            string text => $"string '{text}'",
            double real => $"double {real:R}",
            float real => $"float {real:R}",
            DateTime time => $"DateTime {time:O} {time.Kind}",
            DateTimeOffset time => $"DateTimeOffset {time:O}",
            Stream stream => $"stream {Show(((MemoryStream)stream).ToArray())}",
            TextReader reader => $"reader {Show(reader.ReadToEnd())}",
            Type type => $"type {type.Name}",
            _ => string.Create(CultureInfo.InvariantCulture, $"{value.GetType().Name} {value}"),
        };

    /// <summary>Compares two databases with the same contents.</summary>
    internal static IEnumerable<string> Differences(
        DbConnection local,
        DbConnection graft,
        string sql,
        string what,
        Func<DbDataReader, object?> get
    )
    {
        using DbCommand one = local.CreateCommand();
        using DbCommand other = graft.CreateCommand();
        one.CommandText = other.CommandText = sql;
        using DbDataReader expected = one.ExecuteReader();
        using DbDataReader actual = other.ExecuteReader();
        for (int row = 0; expected.Read(); row++)
        {
            Assert.True(actual.Read());
            string wanted = Of(() => get(expected));
            string got = Of(() => get(actual));
            if (wanted != got)
            {
                yield return $"{what}, row {row}: expected {wanted}, got {got}";
            }
        }

        Assert.False(actual.Read());
    }
}
