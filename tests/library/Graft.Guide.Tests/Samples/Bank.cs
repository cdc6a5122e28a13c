using System.Text.Json.Serialization;

namespace Graft.Guide.Tests;

[JsonDerivedType(typeof(Deposit), "deposit")]
[JsonDerivedType(typeof(Withdraw), "withdraw")]
abstract record BankCommand(string Account, uint Amount);

record Deposit(string Account, uint Amount) : BankCommand(Account, Amount);

record Withdraw(string Account, uint Amount) : BankCommand(Account, Amount);

record Receipt(bool Accepted, long Balance, DateTimeOffset Time);

class Bank : IStateMachine<BankCommand, Receipt>
{
    private Dictionary<string, long> _balances = [];

    public IReadOnlyDictionary<string, long> Balances => _balances;

    public Receipt Apply(BankCommand command, AppliedAt at)
    {
        long balance = _balances.GetValueOrDefault(command.Account);
        if (command is Withdraw && command.Amount > balance)
        {
            return new Receipt(Accepted: false, balance, at.Time); // A business error is a result.
        }

        balance += command is Withdraw ? -command.Amount : command.Amount;
        _balances[command.Account] = balance;
        return new Receipt(Accepted: true, balance, at.Time);
    }

    public void Save(Stream snapshot) => JsonSnapshot.Save(snapshot, _balances);

    public void Load(Stream snapshot) => _balances = JsonSnapshot.Load<Dictionary<string, long>>(snapshot);
}
