#pragma warning disable CA1031 // Native callbacks pass every exception to CallbackGuard.

using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Graft.Sqlite;

/// <summary>Provides SQLite's local time, for <c>'localtime'</c> and <c>'utc'</c>.</summary>
/// <remarks>
/// SQLite has one callback for all connections of a library, and passes it only the time. So a thread-static field
/// tracks which connection is running a statement. If none of ours is, the call comes from the host application's own
/// database, which gets the machine's time zone as usual.
/// </remarks>
internal static unsafe class LocalTime
{
    /// <summary>The connection that is running a statement on this thread.</summary>
    [ThreadStatic]
    internal static SqliteConnection? CurrentConnection;

    /// <summary>The callback that SQLite calls instead of <c>localtime_r</c>.</summary>
    /// <param name="time">A <c>time_t</c> between 1970 and 2038. SQLite maps other years into this range.</param>
    /// <param name="parts">A <c>struct tm</c>. Its leading fields are the same on all systems.</param>
    /// <returns>0 on success, or 1 if local time is unavailable.</returns>
    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    internal static int GetLocalTime(void* time, int* parts)
    {
        try
        {
            long second = sizeof(nint) == sizeof(long) ? *(long*)time : *(int*)time;
            DateTimeOffset at;
            bool isDaylightSaving = false;
            if (CurrentConnection is { } connection)
            {
                connection.HasUsedLocalTime = true;
                if (connection.TimeZone is not { } timeZone)
                {
                    return 1;
                }

                // SQLite ignores the daylight saving flag.
                at = DateTimeOffset.FromUnixTimeSeconds(second + timeZone.OffsetAt(second));
            }
            else
            {
#pragma warning disable RS0030 // The caller is not one of Graft's databases.
                at = TimeZoneInfo.ConvertTime(DateTimeOffset.FromUnixTimeSeconds(second), TimeZoneInfo.Local);
                isDaylightSaving = TimeZoneInfo.Local.IsDaylightSavingTime(at);
#pragma warning restore RS0030
            }

            (parts[0], parts[1], parts[2]) = (at.Second, at.Minute, at.Hour);
            (parts[3], parts[4], parts[5]) = (at.Day, at.Month - 1, at.Year - 1900);
            (parts[6], parts[7], parts[8]) = ((int)at.DayOfWeek, at.DayOfYear - 1, isDaylightSaving ? 1 : 0);
            return 0;
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, 1);
        }
    }
}
