using System.Buffers.Binary;
using System.Net;
using System.Text;
using Graft.Sqlite;

namespace Graft.Cli.Tests;

/// <summary>Uses the driver protocol on a socket, and checks each commit against the lookup of its key.</summary>
internal sealed class DriverClient(ProtocolClient.Target target) : JsonClient(target)
{
    private Stream? _socket;
    private ulong _session;
    private ulong _number;
    private TransactionToken _transaction;
    private ReadOnlyMemory<byte> _state;
    private bool _isLost;

    public override async ValueTask DisposeAsync()
    {
        await (_socket?.DisposeAsync() ?? default);
        await base.DisposeAsync();
    }

    internal override Task ExecuteAsync(string sql) =>
        RunAsync(new RequestFrame(DriverOperation.Execute) { RowCount = 1 }, sql);

    internal override async Task ExecuteBatchAsync(IReadOnlyList<string> statements)
    {
        try
        {
            string script = string.Join(";\n", ["BEGIN IMMEDIATE", .. statements, "COMMIT"]);
            await RunAsync(new RequestFrame(DriverOperation.Script), script);
        }
        finally
        {
            await (_transaction.IsOpen || _isLost ? ExecuteAsync("ROLLBACK") : Task.CompletedTask);
        }
    }

    private async Task RunAsync(RequestFrame request, string sql)
    {
        if (_isLost)
        {
            _isLost = sql is not ("ROLLBACK" or "COMMIT");
            Assert.True(sql == "ROLLBACK", "The transaction was lost.");
            return;
        }

        ResponseFrame response;
        do
        {
            request = request with
            {
                Sql = Encoding.UTF8.GetBytes(sql),
                Session = _session,
                Number = ++_number,
                Transaction = _transaction,
                State = _state,
            };
            (_isLost, _transaction) = (_transaction.IsOpen, default);
            response = await SendAsync(request);
            (_session, _transaction) = (response.Session ?? _session, response.Transaction);
            _state = response.State.IsEmpty ? _state : response.State;
            _isLost = response.Action == DriverAction.RestartTransaction && sql != "COMMIT";
        } while (response.Action == DriverAction.NewKey);

        Assert.True(response.Failure is null, $"{response.Action}: {response.Failure?.Message}");

        // Every transaction of the test writes to the ledger.
        if (sql.EndsWith("COMMIT", StringComparison.Ordinal))
        {
            var lookup = new RequestFrame(DriverOperation.Outcome) { Session = _session, Number = _number };
            ResponseFrame outcome = await SendAsync(lookup);
            Assert.True(outcome.Failure is null, $"{outcome.Action}: {outcome.Failure?.Message}");
        }
    }

    private async Task<ResponseFrame> SendAsync(RequestFrame request)
    {
        ResponseFrame? response = null;
        try
        {
            _socket ??= await ConnectAsync();
            await _socket.WriteAsync(request.Encode(), Cancellation);
            while (response?.Kind is not (ResponseKind.Done or ResponseKind.Error))
            {
                byte[] frame = new byte[sizeof(int)];
                await _socket.ReadExactlyAsync(frame, Cancellation);
                Array.Resize(ref frame, BinaryPrimitives.ReadInt32LittleEndian(frame));
                await _socket.ReadExactlyAsync(frame.AsMemory(sizeof(int)), Cancellation);
                response = ResponseFrame.Decode(frame);
            }

            return response;
        }
        catch (IOException lost)
        {
            throw new HttpRequestException("The driver's socket was closed.", lost);
        }
        finally
        {
            if (response is null or { Action: DriverAction.Resend })
            {
                await (_socket?.DisposeAsync() ?? default);
                _socket = null;
            }
        }
    }

    private async Task<Stream> ConnectAsync()
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, "v4-graft")
        {
            Headers = { { "Connection", "Upgrade" }, { "Upgrade", "graft" } },
        };
        HttpResponseMessage response = await Http.SendAsync(
            request,
            HttpCompletionOption.ResponseHeadersRead,
            Cancellation
        );
        return response.StatusCode == HttpStatusCode.SwitchingProtocols
            ? await response.Content.ReadAsStreamAsync(Cancellation)
            : throw new HttpRequestException(
                await response.Content.ReadAsStringAsync(Cancellation),
                null,
                response.StatusCode
            );
    }
}
