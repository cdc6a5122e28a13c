using System.Runtime.InteropServices;

namespace Graft.Sqlite;

/// <summary>Handles every exception that is thrown in a callback from SQLite.</summary>
/// <remarks>
/// <para>
/// An exception that leaves a method marked <see cref="UnmanagedCallersOnlyAttribute"/> terminates the process. The
/// whole body of such a method is therefore one <c>try</c> block whose <c>catch (Exception)</c> calls this class.
/// <c>NativeCallbackTests</c> checks that in the compiled assemblies.
/// </para>
/// <para>
/// SQLite may ignore a callback's error code, and some callbacks have none. So the exception is also stored in the
/// connection whose statement is running, which throws when SQLite returns. The methods here don't allocate, because
/// the exception may be an <see cref="OutOfMemoryException"/>.
/// </para>
/// </remarks>
internal static unsafe class CallbackGuard
{
    // This text is part of a replicated result and must not contain the exception's message, which depends on the .NET
    // version.
    private static ReadOnlySpan<byte> FunctionError =>
        "a SQL function failed on these arguments because of an internal error in Graft; please report the statement"u8;

    /// <summary>Reports an exception as a failure of this node, never as a replicated result.</summary>
    internal static void Fail(Exception exception) => LocalTime.CurrentConnection?.RecordCallbackFailure(exception);

    /// <inheritdoc cref="Fail(Exception)"/>
    /// <param name="exception">The exception.</param>
    /// <param name="result">The return value that signals the callback's failure to SQLite.</param>
    /// <returns><paramref name="result"/>.</returns>
    internal static int Fail(Exception exception, int result)
    {
        Fail(exception);
        return result;
    }

    /// <summary>
    /// Reports an exception as a failure of this node, and notifies the callback's owner. SQLite also calls a VFS
    /// while no statement is running.
    /// </summary>
    /// <param name="exception">The exception.</param>
    /// <param name="result">The return value that signals the callback's failure to SQLite.</param>
    /// <param name="owner">The <see cref="GCHandle"/> of an <see cref="ICallbackOwner"/>.</param>
    /// <returns><paramref name="result"/>.</returns>
    internal static int Fail(Exception exception, int result, nint owner)
    {
        (GCHandle.FromIntPtr(owner).Target as ICallbackOwner)?.OnCallbackFailed();
        return Fail(exception, result);
    }

    /// <summary>
    /// Converts an exception of a file operation to an I/O error code. A disk error is expected, and is reported by
    /// the code alone, as SQLite's own VFS does.
    /// </summary>
    /// <returns><paramref name="code"/>.</returns>
    internal static int FailFile(Exception exception, int code) =>
        exception is OutOfMemoryException ? Fail(exception, code) : code;

    /// <summary>
    /// Fails the statement that called a SQL function. An exception caused by the function's arguments occurs on every
    /// node, so the error is the statement's result. Any other exception is a failure of this node.
    /// </summary>
    /// <param name="exception">The exception.</param>
    /// <param name="context">The <c>sqlite3_context</c> of the call.</param>
    internal static void FailFunction(Exception exception, nint context)
    {
        // Outside sqlite3_step and sqlite3_prepare, SQLite only finalizes aggregates, and discards their results.
        if (LocalTime.CurrentConnection is not { } connection)
        {
            return;
        }

        if (exception is OutOfMemoryException)
        {
            connection.Library.ResultNoMemory(context);
        }
        else
        {
            fixed (byte* message = FunctionError)
            {
                connection.Library.ResultError(context, message, FunctionError.Length);
            }
        }

        // The result of a query isn't replicated, so any exception may be reported as the query's error.
        if (exception is SqliteException || !(connection.IsQueryOnly || IsCausedByInput(exception)))
        {
            connection.RecordCallbackFailure(exception);
        }
    }

    /// <summary>
    /// Whether an exception is one that a computation throws for its input, as opposed to one that depends on this
    /// node's memory, disk or runtime. Unknown types count as failures of the node.
    /// </summary>
    internal static bool IsCausedByInput(Exception exception) =>
        exception
            is ArgumentException
                or ArithmeticException
                or FormatException
                or IndexOutOfRangeException
                or InvalidCastException
                or KeyNotFoundException
                or NullReferenceException
                or (InvalidOperationException and not ObjectDisposedException);
}
